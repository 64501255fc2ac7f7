/**
 * The log: one line of JSON for each event that an operator should know of.
 *
 * @module
 */

/** Routine events, which are not logged. */
const ROUTINE = new Set("started stopped committed registered unregistered shard-taken shard-given-up".split(" "));

/** Writes a line. The contents of messages are left out, because they belong to your users. */
export function log(event: object): void {
  const line = { time: new Date().toISOString(), ...event, message: undefined };
  console.log(JSON.stringify(line, (_, value) => value instanceof Error ? String(value) : value));
}

/** Logs the events of a system, a node or entities, until they end. */
export function logEvents(events: ReadableStream<{ kind: string }>): void {
  const write = (event: { kind: string }) => ROUTINE.has(event.kind) ? undefined : log(event);
  events.pipeTo(new WritableStream({ write })).catch(console.error);
}
