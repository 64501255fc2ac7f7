/**
 * The receiving side: each process has a quick and a slow desk, which it offers on every path.
 * @module
 */

import {
  type AddrOf,
  type ContextOf,
  LateReply,
  MailboxClosedError,
  type MessagesOf,
  MethodActor,
  pool,
  Rejection,
  SupervisorStrategy,
} from "@cinema/cinema";
import type { ClusterEvent } from "@cinema/cinema/cluster";
import { type Entities, type Entity, entity } from "@cinema/cinema/durable";
import { type ClientEvent, type Protocol, protocol, type RemoteClient } from "@cinema/cinema/remote";
import { follow } from "../world/fleet.ts";
import type { Run, Workload } from "../world/run.ts";
import { type Ledger, paddingOf } from "./ledger.ts";
import type { DeskChange, Setup } from "./plan.ts";

/** How long a late reply takes. */
const LATE_REPLY_MS = 700;

/** The error of a handler's own ask. Its outcome says nothing about the message that is being handled. */
const FAILED_ASK = new MailboxClosedError("Another actor has ended", { target: "/other", messageType: "note" });

/** Records each note in the ledger, and then works and ends as the note's draft says. */
export class Desk extends MethodActor {
  readonly #isConcurrent: boolean;
  readonly #ledger: Ledger;
  readonly #run: Run;
  readonly #key: string | undefined;

  constructor(setup: Setup, ledger: Ledger, run: Run, key?: string) {
    super();
    this.#isConcurrent = setup.maxConcurrent !== undefined;
    this.#ledger = ledger;
    this.#run = run;
    this.#key = key;
  }

  async note({ id }: { id: number; padding: string }, ctx: ContextOf<Desk>): Promise<string | LateReply<string>> {
    const where = { run: this.#run, actor: ctx.address, key: this.#key };
    const { burst: { workMs }, draft: { end, replyBytes = 8 } } = this.#ledger.handle(id, where);
    const finish = (): string => {
      if (end === "throw") throw id % 2 === 0 ? new Error("A bug") : FAILED_ASK;
      if (end === "reject") throw new Rejection("No", id);
      if (end === "stop" && workMs > 0) ctx.stop();
      return paddingOf(id, replyBytes);
    };
    // A concurrent desk still handles some notes in their turns, so that both kinds meet.
    if (this.#isConcurrent && id % 5 !== 0) {
      this.#ledger.history.count("concurrent work");
      const ms = workMs + (end === "late" ? LATE_REPLY_MS : 0);
      return ctx.concurrently(() => ms > 0 ? ctx.sleep(ms).then(finish) : finish());
    }
    if (workMs > 0) await ctx.sleep(workMs);
    if (end !== "late") return finish();
    const reply = new LateReply<string>();
    this.#run.sleep(LATE_REPLY_MS).then(() => reply.resolve(paddingOf(id, replyBytes)));
    return reply;
  }

  address(_: object, ctx: ContextOf<Desk>): AddrOf<Desk> {
    return ctx.address;
  }

  register({ name, isPool }: { name: string; isPool: boolean }, { address }: ContextOf<Desk>): void {
    if (this.#run.state === "up") this.#run.node.register(name, isPool ? pool([address]) : address, DESK_PROTOCOL);
  }

  ping(): void {}
}

const METHODS = ["note", "address", "register", "ping"] as const;
const RESTART = SupervisorStrategy.restart(Infinity, 1_000);
export const SLOW_CAPACITY = 2;
const MAILBOXES = { quick: {}, slow: { capacity: SLOW_CAPACITY } };

export const DESK_PROTOCOL: Protocol<MessagesOf<Desk>> = protocol(Desk, METHODS);
export const DESK_KINDS: Record<"quick" | "slow", Entity<MessagesOf<Desk>>> = {
  quick: entity<Desk>("quick"),
  slow: entity<Desk>("slow"),
};

/** Starts the desks of each process, and copies each report of a lost message into the ledger. */
export class Desks implements Workload {
  readonly #setup: Setup;
  readonly #ledger: Ledger;
  /** By the name of the process and the speed. */
  readonly #desks: Map<string, AddrOf<Desk>> = new Map();

  constructor(setup: Setup, ledger: Ledger) {
    this.#setup = setup;
    this.#ledger = ledger;
  }

  started(run: Run): void {
    follow(run.system.events, (event) => {
      if (event.kind === "dead-letter") this.#ledger.deadLetter(event, event.reason, run);
    });
    this.connected(run.node, run);
    for (const endpoint of [run.node, run.server]) endpoint?.expose(Desk, METHODS);
    for (const speed of ["quick", "slow"] as const) this.#keepDesk(run, speed);
  }

  connected(endpoint: RemoteClient | Run["node"], run: Run): void {
    if (this.#setup.ignoresEvents) return;
    follow<ClientEvent | ClusterEvent>(endpoint.events, (event) => {
      if (event.kind === "dead-letter") this.#ledger.deadLetter(event, event.outcome, run);
      if ("member" in event) this.#ledger.history.note("members", `${run.name}: ${event.member.id} is ${event.kind}`);
    });
  }

  opened(entities: Entities, run: Run): void {
    const { restartsKeys } = this.#setup;
    const strategy = restartsKeys ? RESTART : SupervisorStrategy.stop;
    const options = { always: ["singleton"], idleTimeout: 2_000, strategy };
    for (const speed of ["quick", "slow"] as const) {
      const factory = (key: string) => new Desk(this.#setup, this.#ledger, run, `${speed}/${key}`);
      entities.hostInMemory(DESK_KINDS[speed], factory, { ...options, ...this.#boundsOf(speed) });
    }
    follow(entities.events, (event) => {
      if (event.kind.startsWith("shard")) this.#ledger.history.note("shards", `${run.name}: ${JSON.stringify(event)}`);
      if (event.kind === "delivery-failed") {
        this.#ledger.failedDelivery(`${event.entity}/${event.key}`, event.error, run);
      }
    });
    // A message that is still in flight at a close fails after the events have ended.
    run.reported = ({ addr, error }) => {
      if (`${error}`.includes("will not be retried")) this.#ledger.failedDelivery(addr.id.slice(1), error, run);
    };
  }

  /** Stops the slow desk of a process, or moves the name "moving" from the `living` ones to its quick desk. */
  change(run: Run, change: DeskChange, living: readonly Run[]): void {
    if (run.state !== "up") return;
    this.#ledger.history.note("", JSON.stringify(change));
    if (change.kind === "stop desk") {
      this.#ledger.history.count("fault stop desk");
      return void run.system.stop(this.#desks.get(`${run.name} slow`)!, { drain: change.drain });
    }
    for (const other of living) other.process.clock.schedule(0, () => other.node.unregisterActor("moving"));
    run.process.clock.schedule(1, () => {
      if (run.state === "up") run.node.register("moving", this.#desks.get(`${run.name} quick`)!, DESK_PROTOCOL);
    });
  }

  #boundsOf(speed: "quick" | "slow"): { capacity?: number; maxConcurrent?: number } {
    const { maxConcurrent } = this.#setup;
    return { ...MAILBOXES[speed], ...speed === "slow" && maxConcurrent !== undefined && { maxConcurrent } };
  }

  /** Registers a desk, and replaces it whenever it has ended. */
  async #keepDesk(run: Run, speed: "quick" | "slow"): Promise<void> {
    while (!run.leaving.signal.aborted) {
      const options = { strategy: RESTART, ...this.#boundsOf(speed) };
      const desk = run.system.spawn(() => new Desk(this.#setup, this.#ledger, run), options);
      this.#desks.set(`${run.name} ${speed}`, desk);
      run.node.register(`${speed}-${run.host}`, desk, DESK_PROTOCOL);
      run.node.register(speed, desk, DESK_PROTOCOL, { group: true });
      run.server?.register(`${speed}-${run.host}`, desk, DESK_PROTOCOL);
      await desk.closed;
      await run.sleep(100);
    }
  }
}
