// A program that has stored every kind of value in every kind of row. It stays as it is, because `stored.jsonl` came
// from it. It also loads in releases that lack `registerClass`, which must hold its data.

import { deepStrictEqual } from "node:assert";
import { Buffer } from "node:buffer";
import * as cinema from "../../../../mod.ts";
import {
  Collection,
  DurableActor,
  type DurableContext,
  type Entities,
  entity,
  workflow,
} from "../../../../src/durable/mod.ts";

export class Money {
  readonly cents: bigint;
  constructor(cents: bigint) {
    this.cents = cents;
  }
  toString(): string {
    return `${this.cents} cents`;
  }
}
export class Closed extends cinema.Rejection<unknown> {
  readonly since: Date = new Date(1);
}
cinema.registerClass?.("Money", Money, { encode: ({ cents }) => cents, decode: (cents) => new Money(cents) });
cinema.registerClass?.("Closed", Closed);

function closed(detail: unknown): Closed {
  return Object.defineProperty(new Closed("Closed", detail), "cause", { value: new RangeError("Late") });
}

/** One value of each type, and data that only looks like a tag. */
export function everything(): unknown {
  return [
    ...[undefined, -Infinity, 2n ** 70n, new Date(5), new Map([[1n, new Set(["a"])]]), new URL("https://example.com/")],
    ...[new Uint8Array([0, 255]), Buffer.from("hi"), new ArrayBuffer(1), Temporal.PlainDate.from("2027-01-31")],
    ...[Object.assign(new RangeError("Too far", { cause: 1n }), { code: 7 }), new Money(3n), { $Date: "soon" }],
  ];
}

export interface Do extends cinema.Message<unknown> {
  readonly type: "do";
  readonly what: "state" | "row" | "event" | "timer" | "tell" | "refuse" | "echo" | "read";
  readonly value?: unknown;
}
export const Boxes: ReturnType<typeof entity<Do>> = entity<Do>("box");
export const Late: typeof Boxes = entity<Do>("late");
export const Logs: typeof Boxes = entity<Do>("log");

export class Box extends DurableActor<Do, { value: unknown; same: unknown }> {
  readonly rows: Collection<string, { value: unknown }> = new Collection(this, "rows");
  constructor() {
    super({ value: null, same: null });
  }
  do({ what, value }: Do, ctx: DurableContext<Do>): unknown {
    if (what === "state") Object.assign(this.state, { value, same: new Map([["value", value]]) });
    else if (what === "row") this.rows.set("a", { value });
    else if (what === "timer") ctx.runLater(1_000, { type: "do", what: "state", value });
    else if (what === "tell") ctx.tell(Late, ctx.key, { type: "do", what: "state", value });
    else if (what === "refuse") throw closed(value);
    else if (what === "echo") return (this.state.value = "echoed", value);
    else {
      const { value, same } = this.state;
      if (same instanceof Map && same.get("value") !== value) throw new Error("One object has become two");
      return this.rows.get("a")?.value ?? value;
    }
    return undefined;
  }
}

export class Values {
  values: unknown[] = [];
  added({ value }: { value: unknown }): void {
    this.values.push(value);
  }
}
export class Log extends DurableActor<Do, Values> {
  constructor() {
    super(new Values());
  }
  do({ what, value }: Do): unknown {
    if (what === "event") this.persist({ type: "added", value });
    return this.state.values[0];
  }
}

interface Go extends cinema.Message {
  readonly type: "go";
  readonly value: unknown;
}
type Place = "input" | "step" | "inbox" | "match" | "refusal" | "cause" | "error" | "field";
export const Jobs: ReturnType<typeof workflow<unknown, unknown, Go>> = workflow<unknown, unknown, Go>("job");

/** Hosts all but `Late`. The key of a job says where it keeps its value while it waits. */
export function host(entities: Entities, steps: string[] = []): void {
  entities.host(Boxes, () => new Box());
  entities.host(Logs, () => new Log());
  entities.host(Jobs, async (input, { key, step, receive, sleep, show }) => {
    const place = key as Place;
    const value = await step<unknown>("make", async ({ output }) => {
      steps.push(key);
      if (place === "refusal") throw new Closed("Closed", everything());
      if (place === "field") throw new Closed("Closed", 0);
      if (place === "cause") throw Object.assign(new TypeError("Declined"), { value: everything() });
      if (place === "error") return [new RangeError("Too far"), NaN];
      if (place === "step") await output.getWriter().write(everything());
      return place === "step" ? everything() : input;
    }, { tries: 1 }).catch((error) =>
      error instanceof Closed ? place === "field" ? error : error.detail : error.cause.value
    );
    if (place === "step") show(value);
    await sleep(1_000);
    if (place === "field") return (await receive("go"), (value as Closed).since);
    if (place === "match") return (await receive("go", { match: { value: everything() } })).value;
    if (place === "cause" || place === "error") await receive("go");
    return place === "inbox" ? (await receive("go")).value : value;
  });
}

export const PLACES: readonly Place[] = ["input", "step", "inbox", "match", "refusal", "cause"];
const message = (what: Do["what"]): Do => ({ type: "do", what, value: everything() });
export const READ: Do = { type: "do", what: "read" };

/** Stores the values. The clock must stand still, so that timers stay in the store. */
export async function write(entities: Entities, settle: () => Promise<void>): Promise<void> {
  host(entities);
  for (const what of ["state", "row", "timer", "tell"] as const) await entities.at(Boxes, what).send(message(what));
  await entities.at(Boxes, "echo", { idempotencyKey: "once" }).send(message("echo"));
  await entities.at(Boxes, "refuse", { idempotencyKey: "once" }).send(message("refuse")).catch(String);
  for (const key of ["event", "snapshot"]) await entities.at(Logs, key).send(message("event"));
  for (let n = 0; n < 100; n++) await entities.at(Logs, "snapshot").send({ type: "do", what: "event", value: n });
  for (const place of [...PLACES, "error", "field"]) {
    await entities.at(Jobs, place).start(place === "input" ? everything() : 0);
  }
  await entities.at(Jobs, "inbox").send({ type: "go", value: everything() });
  await settle();
}

/** Checks that all of that is there. `pass` lets some ms go by. */
export async function assertWritten(entities: Entities, pass: (ms: number) => Promise<void>): Promise<void> {
  const check = (value: unknown, where: string) => {
    deepStrictEqual([where, value], [where, everything()]);
    deepStrictEqual(`${(value as unknown[])[9]}`, "2027-01-31");
  };
  const steps: string[] = [];
  host(entities, steps);
  entities.host(Late, () => new Box());
  await pass(5_000);
  for (const key of ["state", "row", "timer"]) check(await entities.at(Boxes, key).send(READ), key);
  check(await entities.at(Late, "tell").send(READ), "tell");
  check(await entities.at(Boxes, "echo", { idempotencyKey: "once" }).send(message("echo")), "answer");
  const refusal = await entities.at(Boxes, "refuse", { idempotencyKey: "once" }).send(message("refuse")).catch((e) =>
    e
  );
  deepStrictEqual(refusal, closed(everything()));
  for (const key of ["event", "snapshot"]) check(await entities.at(Logs, key).send(READ), key);
  await entities.at(Jobs, "match").send({ type: "go", value: [new Date(6)] });
  await entities.at(Jobs, "match").send({ type: "go", value: everything() });
  for (const place of ["cause", "error", "field"]) await entities.at(Jobs, place).send({ type: "go", value: 0 });
  for (const place of PLACES) check(await entities.at(Jobs, place).result(), place);
  deepStrictEqual(await entities.at(Jobs, "error").result(), [new RangeError("Too far"), NaN]);
  deepStrictEqual(await entities.at(Jobs, "field").result(), new Date(1));
  check((await entities.at(Jobs, "step").status())!.shown, "shown");
  const items = await Array.fromAsync(entities.at(Jobs, "step").output());
  check(items.flatMap((item) => "chunks" in item ? item.chunks : [])[0], "output");
  deepStrictEqual(steps, []);
}
