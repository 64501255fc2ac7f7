/**
 * The node that joins the worker and runs the workload. It prints its {@linkcode Outcome} as JSON.
 * @module
 */

import { type ActorRef, ActorSystem, ask, type ContextOf, type MessagesOf, MethodActor, tell } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { RemoteClient } from "@cinema/cinema/remote";
import { deadline, delay } from "@std/async";
import { playCrowd } from "./crowds.ts";
import type { Outcome } from "./main.ts";
import { isWhole, numberedChunks, Service, Services, usedBytes } from "./service.ts";
import { type NodeSetup, startNode } from "./start_node.ts";

/** Longer than any transfer or backlog of the table. */
const PATIENT = { timeout: 100_000 };

/** More than the noise of the heap, and less than a leak of 300 bytes for each name. */
const GROWTH_BYTES_MAX = 3e6;

const CHURN_ROUNDS = 20;

const setup: NodeSetup = JSON.parse(Deno.args[0]!);
const { conditions, seed, security } = setup;
const outcome: Outcome = { breaches: {}, remarks: [] };
const system = new ActorSystem();
const node = await startNode("caller", setup);
const cluster = new ClusterClient(node);
const at = (name: string) => cluster.remoteAddr(name, Services);

function times<T>(count: number, each: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => each(index));
}

function breach(what: string): void {
  outcome.breaches[what] = (outcome.breaches[what] ?? 0) + 1;
}

/** Returns a handler that records an error. It leaves out ports, so that equal errors are counted together. */
function failed(what: string): (error: unknown) => void {
  return (error) => {
    const { name, message, cause } = error as Error;
    const reason = cause instanceof Error ? cause.message : message;
    breach(`${what}: ${name} (${reason.replaceAll(/127\.0\.0\.1:\d+/g, "the peer")})`);
  };
}

async function watchEvents(): Promise<void> {
  for await (const event of node.events) {
    if (event.kind === "down" && event.member.id === "worker") breach("the worker was declared down");
    if (event.kind === "dead-letter") failed("a dead letter")(event.error);
  }
}

/** Watches an actor of the worker. Returns a function that ends the actor, and waits for the notice. */
function watchVictim(): () => Promise<void> {
  const notice = Promise.withResolvers<void>();
  let isLiving = true;
  class Watcher extends MethodActor {
    override started(ctx: ContextOf<Watcher>): void {
      ctx.watch(at("victim"));
    }
    override terminated({ reason }: { reason: string }): void {
      if (isLiving) breach(`the watch of a living actor ended with "${reason}"`);
      notice.resolve();
    }
  }
  system.spawn(() => new Watcher());
  return async () => {
    isLiving = false;
    await ask(at("victim")).end({}, PATIENT);
    await deadline(notice.promise, 10_000);
  };
}

async function blockWorker(): Promise<void> {
  const { count = 0, ms = 0, gapMs } = conditions.blocks ?? {};
  const block = () => ask(at("cpu")).block({ ms }, PATIENT).catch(failed("a blocking handler"));
  if (gapMs === undefined) return void await Promise.all(times(count, block));
  for (let i = 0; i < count; i++) {
    await block();
    await delay(gapMs);
  }
}

/** Each sender alternates between an ask and three tells, of which only the second is large. */
async function sendMessages(): Promise<void> {
  const { requestBytes, replyBytes, senders, rounds } = conditions;
  const large = "x".repeat(requestBytes);
  let sent = 0;
  await Promise.all(times(senders, async (sender) => {
    let sequence = 0;
    for (let round = 0; round < rounds; round++) {
      // The largest requests go only as tells, which halves the time of their rows.
      await ask(at("echo")).echo({ padding: requestBytes > 5e6 ? "" : large, replyBytes }, PATIENT)
        .catch(failed("an ask"));
      for (const padding of ["", large, ""]) {
        if (await tell(at("log")).note({ from: `${sender}`, sequence: sequence++, padding }) === "sent") sent++;
      }
    }
  }));
  await expectNotes("log", sent);
}

async function pipeStream(): Promise<void> {
  const chunks = times(200, (sequence) => ({ type: "note" as const, from: "pipe", sequence, padding: "" }));
  await ReadableStream.from(chunks).pipeTo(at("sink").writable());
  await expectNotes("sink", chunks.length);
}

/** Runs a download and an upload side by side. */
async function transfer(actor: ActorRef<MessagesOf<Service>>): Promise<void> {
  const size = conditions.streams;
  const results = await Promise.all([
    ask(actor).download(size, PATIENT).then((stream) => isWhole(stream, size)),
    ask(actor).upload({ stream: numberedChunks(size), size }, PATIENT),
  ]);
  if (results.includes(false)) breach("a stream arrived changed");
}

/** Gets the address of a new actor, uses it, and waits for the actor's end. */
async function withChild(use?: typeof transfer): Promise<void> {
  const child = await ask(at("admin")).child({}, PATIENT);
  await use?.(child);
  await tell(child).end();
  const { reason } = await child.closed;
  if (reason !== "stopped") breach(`a received address ended with "${reason}"`);
}

async function expectNotes(name: string, sent: number): Promise<void> {
  const { count, reordered } = await ask(at(name)).tally({}, PATIENT);
  if (count !== sent) breach(`"${name}" got ${count} of ${sent} notes`);
  if (reordered > 0) breach(`"${name}" got notes out of order`);
}

async function askPool(): Promise<void> {
  const pool = cluster.pool("group", Services);
  const ids = await Promise.all(times(8, () => ask(pool).identify({}, PATIENT)));
  if (new Set(ids).size !== 4) breach("the pool skipped an actor");
}

async function askNewName(): Promise<void> {
  await ask(at("admin")).open({ names: ["new"] }, PATIENT);
  await ask(at("new")).identify({}, PATIENT);
}

async function askOldName(name: string): Promise<void> {
  await ask(at(name)).identify({}, PATIENT).catch(failed("an old name"));
  await node.waitForActor(name, { signal: AbortSignal.timeout(45_000) });
}

async function visitAsClient(): Promise<void> {
  await using client = await RemoteClient.connect(seed, security);
  await ask(client.remoteAddr("echo", Services)).identify({}, PATIENT);
}

async function visitAsCrowd(): Promise<void> {
  if (conditions.crowd !== undefined) await playCrowd(conditions, await ask(at("admin")).serveCrowd({}, PATIENT));
}

let guestCount = 0;
const newNames = (count: number) => times(count, () => `guest-${guestCount++}`);
const visitor = system.spawn(() => new Service(system, node));

/** For each kind of churn, how many things come and go in a round, and the round. */
const CHURNS = {
  names: [500, async (count: number) => {
    const names = newNames(count);
    await ask(at("admin")).open({ names }, PATIENT);
    await Promise.all(names.map((name) => ask(at(name)).end({}, PATIENT)));
  }],
  aliases: [3_000, (count: number) => ask(at("admin")).alias({ names: newNames(count) }, PATIENT)],
  clients: [100, async (count: number) => {
    for (let done = 0; done < count; done += 20) await Promise.all(times(20, visitAsClient));
  }],
  streams: [500, (count: number) => Promise.all(times(count / 2, () => transfer(at("echo"))))],
  addresses: [500, (count: number) => Promise.all(times(count, () => withChild()))],
  nodes: [5, (count: number) =>
    Promise.all(
      newNames(count).map(async (id) => {
        await using guest = new ClusterNode(id, "127.0.0.1:0", security);
        guest.register(id, visitor, Services);
        await guest.join([seed]);
        await ask(new ClusterClient(guest).remoteAddr("echo", Services)).identify({}, PATIENT);
      }),
    )],
} as const;

async function measureChurn(kind: keyof typeof CHURNS): Promise<void> {
  const [count, round] = CHURNS[kind];
  const usedAfterRounds = async () => {
    for (let i = 0; i < CHURN_ROUNDS; i++) await round(count).catch(failed("churn"));
    // Idle connections close, and their timers end.
    await delay(8_000);
    return [await usedBytes(), await ask(at("admin")).measure({}, PATIENT)];
  };
  // The first rounds fill bounded tables and compile code.
  const before = await usedAfterRounds();
  const growth = (await usedAfterRounds()).map((bytes, side) => bytes - before[side]!);
  const each = growth.map((bytes) => Math.round(bytes / count / CHURN_ROUNDS));
  outcome.remarks.push(`the caller and the worker keep ${each.join(" and ")} bytes for each`);
  if (Math.max(...growth) > GROWTH_BYTES_MAX) breach("memory did not return");
}

async function askLeavingWorker(): Promise<void> {
  await Promise.all([ask(at("cpu")).wait({ ms: 14_000 }, PATIENT), ask(at("admin")).leave({}, PATIENT)]);
}

await node.join([seed]);
watchEvents().catch(failed("the events"));
const oldName = conditions.names > 0 ? `user-${conditions.names - 1}` : "echo";
if (node.lookupActor(oldName) === undefined) breach("join() resolved without all names");
const endVictim = watchVictim();
await ask(at("admin")).identify({}, PATIENT).catch(failed("the first ask"));
const blocking = blockWorker();
if (conditions.blocks !== undefined) await delay(500);
await Promise.all([
  blocking,
  sendMessages().catch(failed("the tally")),
  pipeStream().catch(failed("the stream")),
  ...times(conditions.streams.count, () => withChild(transfer).catch(failed("a sent stream"))),
  askPool().catch(failed("the pool")),
  askNewName().catch(failed("a new name")),
  askOldName(oldName).catch(failed("the wait for all names")),
  visitAsCrowd().catch(failed("the crowd")),
  ...times(conditions.clients, () => visitAsClient().catch(failed("a client"))),
]);
await endVictim().catch(failed("the notice of a watch"));
if (conditions.churn !== undefined) await measureChurn(conditions.churn);
if (conditions.leavesSlowly) await askLeavingWorker().catch(failed("an ask to a leaving node"));
console.log(JSON.stringify(outcome));
Deno.exit();
