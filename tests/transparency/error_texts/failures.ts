/**
 * A table of ordinary failures, each with the paths on which it can occur and the words that must name its cause.
 * @module
 */

import { SupervisorStrategy } from "@cinema/cinema";
import type { Path, Scene, Setup } from "./scene.ts";

export interface Failure extends Setup {
  readonly paths: readonly Path[];
  /** Whether a further node hosts the actor's kind, to which the actor can move. */
  readonly hasSpare?: boolean;
  /** What one of the texts must say. */
  readonly cause: RegExp;
  /** Replaces `cause` on far paths, where a caller may know only the node. */
  readonly farCause?: RegExp;
  /** What no text may blame. */
  readonly innocent?: RegExp;
  play(scene: Scene): Promise<void>;
}

export const isFar = (path: Path): boolean => path.startsWith("far");

const IN_MEMORY: Path[] = ["local", "pool", "far server", "far name", "in memory", "far in memory"];
const DURABLE: Path[] = ["durable", "far durable"];
const STORED: Path[] = [...DURABLE, "start", "far start"];
const RESULTS: Path[] = ["result", "far result"];
const ACTORS = [...IN_MEMORY, ...DURABLE];
const ALL = [...IN_MEMORY, ...STORED, ...RESULTS];

const SECOND = { timeout: 1_000 };
const RESTART = { strategy: SupervisorStrategy.restart(3, 60_000, { backoff: 20_000 }) };
const NODE = /@b\b|node b\b/;

async function callAndShutDown(scene: Scene): Promise<void> {
  for (let n = 0; n < 2; n++) {
    await scene.sleep(50);
    await scene.call();
  }
  await scene.shutDown();
}

export const FAILURES: Record<string, Failure> = {
  "a slow handler": {
    paths: ACTORS,
    farCause: NODE,
    cause: /"slow".*had started.*handler has run/,
    async play(scene) {
      await scene.warmUp();
      await scene.call({}, 9_000);
    },
  },
  "a slow handler of the first ask": {
    paths: ACTORS,
    farCause: NODE,
    cause: /"slow".*had started.*handler has run/,
    async play(scene) {
      await scene.call({}, 9_000);
    },
  },
  "a slow handler ahead": {
    paths: ACTORS,
    farCause: NODE,
    cause: /"pay".*not started.*"slow"/,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(9_000);
      await scene.call();
    },
  },
  "a long queue": {
    paths: ACTORS,
    farCause: NODE,
    cause: /\d\d messages are queued/,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(100, 100);
      await scene.call();
    },
  },
  "an ask to a full mailbox": {
    paths: ACTORS,
    farCause: /not sent/,
    options: { capacity: 2 },
    cause: /senders wait/,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(9_000, 400);
      await scene.call();
    },
  },
  "a tell to a full mailbox": {
    paths: ACTORS,
    options: { capacity: 2 },
    cause: /"pay".*(full|no room).*timeout/,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(9_000, 400);
      await scene.tell(SECOND);
    },
  },
  "too many waiting senders": {
    paths: IN_MEMORY,
    options: { capacity: 2, maxWaiting: 1 },
    cause: /no more senders/,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(9_000, 6);
    },
  },
  "a handlerTimeout": {
    paths: ACTORS,
    options: { handlerTimeout: 1_000 },
    cause: /"slow".*handlerTimeout of 1000 ms/,
    async play(scene) {
      await scene.call({}, 9_000);
    },
  },
  "a handler that throws": {
    paths: ACTORS,
    cause: /"crash".*my bug/,
    async play(scene) {
      await scene.keep(scene.target.send({ type: "crash" }));
      await scene.call();
    },
  },
  "a backoff": {
    paths: IN_MEMORY,
    options: RESTART,
    farCause: NODE,
    cause: /restarting/,
    async play(scene) {
      await scene.warmUp();
      await scene.target.doSend({ type: "crash" });
      await scene.sleep(100);
      await scene.call();
    },
  },
  "a stopped hook that delays a restart": {
    paths: IN_MEMORY,
    options: RESTART,
    farCause: NODE,
    hangs: "stopped",
    cause: /restarting.*stopped hook/,
    async play(scene) {
      await scene.warmUp();
      await scene.target.doSend({ type: "crash" });
      await scene.sleep(100);
      await scene.call(SECOND);
    },
  },
  "a tell that was already aborted": {
    paths: ACTORS,
    innocent: /room|full/,
    cause: /"pay".*signal/,
    async play(scene) {
      await scene.warmUp();
      await scene.tell({ signal: AbortSignal.abort() });
    },
  },
  "a tell that aborts at a full mailbox": {
    paths: ACTORS,
    options: { capacity: 2 },
    farCause: /"pay".*signal/,
    cause: /"pay".*signal.*room/,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(9_000, 400);
      const stop = new AbortController();
      scene.tell({ signal: stop.signal });
      await scene.sleep(500);
      stop.abort();
    },
  },
  "a shutdown during a handler": {
    paths: ACTORS,
    cause: /"slow".*stop timeout/,
    async play(scene) {
      await scene.warmUp();
      const call = scene.call({ timeout: 60_000 }, 90_000);
      await scene.sleep(100);
      await Promise.all([call, scene.shutDown()]);
    },
  },
  "a call after a shutdown": {
    paths: ALL,
    farCause: /no actor is routed|No node hosts/,
    cause: /has ended|closed/,
    async play(scene) {
      await scene.warmUp();
      await scene.shutDown();
      await scene.call();
      await scene.tell(SECOND);
    },
  },
  "a slow commit": {
    paths: STORED,
    farCause: NODE,
    innocent: /handler has run/,
    cause: /store to commit/,
    async play(scene) {
      await scene.warmUp();
      scene.slowDownStore();
      await scene.call(SECOND);
    },
  },
  "a slow load": {
    paths: STORED,
    farCause: /node b.*store/,
    innocent: /handler has run/,
    cause: /state from the store/,
    async play(scene) {
      scene.slowDownStore();
      await scene.call(SECOND);
    },
  },
  "a slow commit ahead of an async handler": {
    paths: DURABLE,
    farCause: NODE,
    innocent: /handler has run/,
    cause: /not started.*store to commit/,
    async play(scene) {
      await scene.warmUp();
      scene.slowDownStore();
      await Promise.all([scene.call(), scene.call(SECOND, 1)]);
    },
  },
  "a slow commit while the next handler runs": {
    paths: ["durable"],
    cause: /"pay".*store to commit/,
    innocent: /"audit"/,
    async play(scene) {
      await scene.warmUp();
      scene.slowDownStore();
      await Promise.all([scene.call(SECOND), scene.target.doSend({ type: "audit" })]);
    },
  },
  "a slow claim of a shard": {
    paths: ["in memory", "durable", "start"],
    hasNode: true,
    cause: /claiming.*store/,
    async play(scene) {
      scene.slowDownStore();
      await Promise.all([scene.call(SECOND), scene.tell(SECOND)]);
    },
  },
  "a hung handler behind a commit": {
    paths: DURABLE,
    farCause: NODE,
    innocent: /store/,
    cause: /"pay".*"slow"/,
    async play(scene) {
      await scene.warmUp();
      scene.call();
      scene.occupy(9_000);
      await scene.call();
    },
  },
  "a slow read of rows": {
    paths: ["durable"],
    options: { idleTimeout: 1_000 },
    innocent: /handler has run/,
    cause: /rows from the store/,
    async play(scene) {
      await scene.target.send({ type: "writeRow" });
      await scene.sleep(5_000);
      await scene.warmUp();
      scene.slowDownStore();
      await scene.keep(scene.target.send({ type: "readRow" }, SECOND));
    },
  },
  "a slow lookup of an idempotency key": {
    paths: ["durable"],
    innocent: /handler has run/,
    cause: /store.*duplicate/,
    async play(scene) {
      await scene.warmUp();
      scene.slowDownStore();
      await scene.keep(scene.withIdempotencyKey().send({ type: "slow", ms: 1 }, SECOND));
    },
  },
  "an unreachable store": {
    paths: [...STORED, ...RESULTS],
    innocent: /handler has run/,
    cause: /Cannot reach store/,
    async play(scene) {
      await scene.warmUp(200);
      scene.sim.partition(["a", "b"], ["store"]);
      for (const options of [SECOND, {}, {}, {}]) await scene.call(options);
    },
  },
  "an unreachable store of a node": {
    paths: ["durable", "start", "result"],
    hasNode: true,
    innocent: /handler has run/,
    cause: /store does not respond/,
    async play(scene) {
      await scene.warmUp(200);
      scene.sim.partition(["a", "b"], ["store"]);
      for (const options of [SECOND, {}, {}, {}]) await scene.call(options);
    },
  },
  "a slow stored timer": {
    paths: ["durable"],
    innocent: /store/,
    cause: /"pay".*"slow"/,
    async play(scene) {
      await scene.target.send({ type: "remind" });
      await scene.sleep(1_500);
      await scene.call();
    },
  },
  "an overdue timer that runs first": {
    paths: ["durable"],
    innocent: /store/,
    cause: /"pay".*"slow"/,
    async play(scene) {
      await scene.target.send({ type: "remind" });
      scene.sim.compute("a", 1_500);
      await scene.call();
    },
  },
  "a node that is paused before the first ask": {
    paths: ACTORS.filter(isFar),
    cause: NODE,
    async play(scene) {
      scene.sim.pause("b", 2_000);
      await scene.call({}, 9_000);
    },
  },
  "a paused node": {
    paths: [...IN_MEMORY, ...STORED].filter(isFar),
    cause: NODE,
    async play(scene) {
      await scene.warmUp();
      scene.sim.pause("b", 9_000);
      await scene.call(SECOND);
    },
  },
  "a killed node": {
    paths: ALL.filter(isFar),
    cause: /connection was lost|No node hosts/,
    async play(scene) {
      await scene.warmUp();
      const call = scene.call({}, 3_000);
      await scene.sleep(100);
      scene.sim.crash("b");
      await call;
      for (const timeout of [5_000, 60_000, 5_000]) await scene.call({ timeout });
      await scene.tell(SECOND);
    },
  },
  "a partition": {
    paths: ALL.filter(isFar),
    cause: /connection was lost|No node hosts/,
    async play(scene) {
      await scene.warmUp();
      const call = scene.call({}, 3_000);
      await scene.sleep(100);
      scene.sim.partition(["a"], ["b"]);
      await call;
      for (const timeout of [5_000, 60_000, 5_000]) await scene.call({ timeout });
      await scene.tell(SECOND);
    },
  },
  "a node that has left": {
    paths: ALL.filter(isFar),
    cause: /Connection refused|no node/i,
    async play(scene) {
      await scene.warmUp();
      const call = scene.call({}, 3_000);
      await scene.sleep(100);
      await (scene.home.node?.leave() ?? scene.home.server!.shutdown());
      await call;
      for (const timeout of [5_000, 60_000, 5_000]) await scene.call({ timeout });
      await scene.tell(SECOND);
    },
  },
  "a move from another node": {
    paths: ["far in memory", "far durable"],
    hasSpare: true,
    cause: NODE,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(4_000, 2);
      await scene.sleep(10);
      scene.home.entities!.close();
      await scene.call(SECOND);
    },
  },
  "a move from the caller's node": {
    paths: ["in memory", "durable"],
    hasSpare: true,
    hasNode: true,
    cause: /"pay".*("slow"|next instance)/,
    async play(scene) {
      await scene.warmUp();
      scene.occupy(900, 8);
      const call = scene.call({ timeout: 3_000 });
      await scene.sleep(10);
      await Promise.all([call, scene.home.node!.leave()]);
    },
  },
  "a stream that breaks during a stop": {
    paths: ["local", "in memory"],
    cause: /my socket was reset.*cancelling/,
    async play(scene) {
      await scene.target.send({ type: "hangUp" });
    },
  },
  "a slow step": {
    paths: RESULTS,
    innocent: /node|store/,
    cause: /not reached that point/,
    async play(scene) {
      await scene.warmUp();
      await scene.call();
    },
  },
  "a step that throws": {
    paths: RESULTS,
    throws: "step",
    cause: /"charge".*my bug/,
    async play(scene) {
      await scene.warmUp();
      await scene.call();
    },
  },
  "a workflow that throws": {
    paths: RESULTS,
    throws: "started",
    cause: /held.*my bug/,
    async play(scene) {
      await scene.warmUp();
      await scene.call();
    },
  },
  "a workflow that was never started": {
    paths: RESULTS,
    innocent: /node|store/,
    cause: /not begun/,
    async play(scene) {
      await scene.call();
    },
  },
  "a factory that throws": {
    paths: ["in memory", "far in memory"],
    throws: "factory",
    cause: /my bug/,
    play: callAndShutDown,
  },
};

const HOOKS = [
  ["started", /started hook/],
  ["stopped", /is the stopped hook/],
  ["terminated", /terminated hook/],
  ["tick", /"tick"/],
  ["item", /addStream/],
  ["finished", /addStream/],
  ["failed", /addStream/],
] as const;

for (const [code, cause] of HOOKS) {
  const play = callAndShutDown;
  const paths = code === "started" || code === "stopped" ? ACTORS : IN_MEMORY;
  const words = code === "stopped"
    ? { cause: /my bug.*stopped hook/, innocent: /give it a strategy/ }
    : { cause: /my bug/ };
  FAILURES[`a throw in ${code}`] = { paths, throws: code, ...words, play };
  const hang = { paths: IN_MEMORY, hangs: code, cause, play };
  FAILURES[`a hang in ${code}`] = hang;
  FAILURES[`a handlerTimeout in ${code}`] = { ...hang, options: { handlerTimeout: 1_000 } };
}
