// Brings a workflow into each state of its life, sends it each request, and describes what follows.

import { ActorSystem, type Message, Rejection } from "../../../../mod.ts";
import {
  Entities,
  MemoryStore,
  type Store,
  workflow,
  type WorkflowContext,
  type WorkflowRef,
} from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";

interface Go extends Message {
  readonly type: "go";
}
const Orders = workflow<string, string, Go>("order" as never);
const Parents = workflow<null, string>("parent" as never);
const Children = workflow<null, string, Go>("child" as never);

/** Long enough for the work that a request causes, and for a few retries. */
const MOMENT_MS = 1_000;
/** Later than any state is reached, and earlier than any step times out. */
const TIMEOUT_MS = 20_000;

/** A fault that is injected into a step, an undo or the workflow's code, until `Scene.repair` is called. */
type Trouble = "hangs" | "fails" | "holds" | "rejects" | "throws";
type Place = "group" | "book" | "unbook" | "pay" | "refund" | "mail" | "after pay" | "tidy" | "next";

interface State {
  readonly troubles?: Partial<Record<Place, Trouble>>;
  /** What the code does after it has booked and paid. By default it waits for the message "go". */
  readonly then?: "calls a child" | "returns" | "leaves a step" | "leaves a child";
  /** Whether another workflow has the only slot of the queue, or has used up its rate. */
  readonly queue?: "full" | "rated";
  /** Whether the queue has a `concurrency` in place of its `limit`. */
  readonly hasConcurrency?: true;
  readonly isUnstarted?: true;
  readonly isDelayed?: true;
  readonly rerun?: Request["rerun"];
  /** The requests that lead to the state, after the start. */
  readonly after?: readonly ((scene: Scene) => Promise<unknown>)[];
}

const cancel = ({ order }: Scene) => order.cancel("earlier cancel", { early: true });
const pause = ({ order }: Scene) => order.pause();
const terminate = ({ order }: Scene) => order.terminate("earlier terminate");
const remove = ({ order }: Scene) => order.delete();
const startNext = ({ order }: Scene) => order.start("next");
const pauseQueue = ({ entities }: Scene) => entities.pauseQueue(Orders);
/** Waits until the rate limit allows the next job, or a back-off ends. */
const awaitNext = ({ clock }: Scene) => clock.advance(5 * MOMENT_MS);

export const STATES: Record<string, State> = {
  "unstarted": { isUnstarted: true },
  "unstarted, cancelled early": { isUnstarted: true, after: [cancel] },
  "delayed": { isDelayed: true },
  "delayed, paused": { isDelayed: true, after: [pause] },
  "queued": { queue: "full" },
  "queued, paused": { queue: "full", after: [pause] },
  "queued, paused when the rate allowed it": { queue: "rated", after: [pause, awaitNext] },
  "queued, held": { troubles: { group: "throws" } },
  "running, waiting for a message": {},
  "running, waiting for a child": { then: "calls a child" },
  "running, with a start waiting": { rerun: "wait", after: [startNext] },
  "running, in a step": { troubles: { pay: "hangs" } },
  "running, retrying a step": { troubles: { pay: "fails" } },
  "running, retrying a step without an undo": { then: "returns", troubles: { mail: "fails" } },
  "running, held by a step": { troubles: { pay: "holds" } },
  "running, held by its code": { troubles: { "after pay": "throws" } },
  "running, paused": { after: [pause] },
  "running, held and paused": { troubles: { "after pay": "throws" }, after: [pause] },
  "running, idle under a concurrency": { hasConcurrency: true },
  "running, with a retry in a paused queue": {
    hasConcurrency: true,
    troubles: { pay: "fails" },
    after: [pauseQueue, awaitNext],
  },
  "returned, retrying a step": { then: "leaves a step", troubles: { mail: "fails" } },
  "returned, waiting for a child": { then: "leaves a child" },
  "returned, held": { then: "leaves a step", troubles: { mail: "holds" } },
  "returned, paused": { then: "leaves a child", after: [pause] },
  "cancelling, retrying its clean-up": { troubles: { tidy: "fails" }, after: [cancel] },
  "cancelling, held": { troubles: { tidy: "holds" }, after: [cancel] },
  "cancelling, paused": { after: [pause, cancel] },
  "undoing, retrying an undo": { troubles: { pay: "rejects", unbook: "fails" } },
  "undoing, held": { troubles: { pay: "rejects", unbook: "rejects" } },
  "undoing, paused": { troubles: { pay: "rejects", unbook: "fails" }, after: [pause] },
  "ended, done": { then: "returns" },
  "ended, undone": { troubles: { pay: "rejects" } },
  "ended, terminated": { after: [terminate] },
  "deleted": { then: "returns", after: [remove] },
};

interface Request {
  readonly make: (scene: Scene) => Promise<unknown>;
  /** Whether a parent has called the workflow. Otherwise a client has started it. */
  readonly hasParent?: true;
  /** The kind that has a timeout. */
  readonly timed?: "order" | "parent";
  /** The `rerun` option with which the kind is hosted. */
  readonly rerun?: "skip" | "wait" | "replace";
}

const awaitTimeout = ({ clock }: Scene) => clock.advance(TIMEOUT_MS);

export const REQUESTS: Record<string, Request> = {
  "nothing": { make: () => Promise.resolve() },
  "start": { make: ({ order }) => order.start("ada") },
  "message": { make: ({ order }) => order.send({ type: "go" }) },
  "cancel": { make: ({ order }) => order.cancel("cancel") },
  "parent's cancel": { hasParent: true, make: async ({ parent }) => void await parent.cancel("parent's cancel") },
  "parent's timeout": { hasParent: true, timed: "parent", make: awaitTimeout },
  "parent's terminate": { hasParent: true, make: async ({ parent }) => void await parent.terminate("parent's end") },
  "timeout": { timed: "order", make: awaitTimeout },
  "replace": { make: async ({ entities }) => void await entities.at(Orders, "newer").start("ada") },
  "terminate": { make: ({ order }) => order.terminate("terminate") },
  "pause": { make: ({ order }) => order.pause() },
  "resume": { make: ({ order }) => order.resume() },
  "retry": { make: ({ order }) => order.retry() },
  "skip": { make: async ({ order }) => await order.skip((await order.status()).step ?? "pay") },
  "fork": { make: ({ order }) => order.fork("fork") },
  "delete": { make: ({ order }) => order.delete() },
  "rerun": { make: ({ order }) => order.rerun() },
  "skipping start": { rerun: "skip", make: startNext },
  "waiting start": { rerun: "wait", make: startNext },
  "replacing start": { rerun: "replace", make: startNext },
};

/** A fixture with one order workflow, and its parent, child and queue. */
export class Scene {
  /** The steps and undos of the order that have succeeded. */
  readonly effects: string[] = [];
  readonly #state: State;
  readonly #repaired = Promise.withResolvers<void>();
  #isRepaired = false;
  readonly entities: Entities;
  readonly clock: ManualClock;
  readonly order: WorkflowRef<string, string, Go>;
  readonly parent: WorkflowRef<null, string, never>;

  constructor(
    entities: Entities,
    clock: ManualClock,
    state: State,
    { timed, rerun }: Pick<Request, "timed" | "rerun">,
  ) {
    this.entities = entities;
    this.clock = clock;
    this.#state = state;
    const timeoutOf = (kind: string) => timed === kind ? TIMEOUT_MS : Infinity;
    const rate = state.queue === "rated" ? { count: 1, per: 5 * MOMENT_MS } : undefined;
    const group = (customer: string) => (this.#pass("group"), customer);
    entities.host(Orders, (input, context) => {
      if (input === "next") return context.step("next", () => this.#work("next")).then(() => "next");
      return context.key === "order" ? this.#code(context) : this.#other(context);
    }, {
      rerun: state.rerun ?? rerun,
      delay: state.isDelayed && 5 * MOMENT_MS,
      queue: {
        [state.hasConcurrency ? "concurrency" : "limit"]: rate ? 2 : 1,
        rate,
        group,
        groupLimit: 1,
        busy: "replace",
      },
      timeout: timeoutOf("order"),
    });
    entities.host(Parents, (_, { call }) => call(Orders, "order", "ada"), { timeout: timeoutOf("parent") });
    entities.host(Children, (_, { receive }) => receive("go").then(() => "child"));
    this.order = entities.at(Orders, "order");
    this.parent = entities.at(Parents, "parent");
  }

  async reachState({ hasParent }: Pick<Request, "hasParent">): Promise<void> {
    const { queue, isUnstarted, after = [] } = this.#state;
    if (queue !== undefined) {
      await this.entities.at(Orders, "earlier").start("bob");
      // It must have its slot, because groups that wait together take turns in any order.
      await this.clock.advance(0);
    }
    if (!isUnstarted) await (hasParent ? this.parent.start(null) : this.order.start("ada"));
    await this.clock.advance(MOMENT_MS);
    for (const request of after) {
      await request(this);
      await this.clock.advance(MOMENT_MS);
    }
  }

  /** Removes all that keeps the order from ending. */
  async repair(): Promise<void> {
    this.#isRepaired = true;
    this.#repaired.resolve();
    if (this.#state.hasConcurrency) await this.entities.resumeQueue(Orders);
    const { kind, isPaused } = await this.order.status();
    if (kind === "none") await this.order.start("ada");
    if (isPaused) await this.order.resume();
    if (kind === "held") await this.order.retry();
    for (const ref of [this.entities.at(Orders, "earlier"), this.entities.at(Children, "child"), this.order]) {
      await ref.send({ type: "go" }).catch(rethrowUnlessRejection);
    }
    await this.clock.advance(TIMEOUT_MS / 2);
  }

  async #code({ step, receive, call, shield }: WorkflowContext<string, Go>): Promise<string> {
    const { then } = this.#state;
    await step("book", () => this.#work("book"), { undo: () => this.#work("unbook") });
    await step("pay", () => this.#work("pay"), { undo: () => this.#work("refund"), backoff: () => 5 * MOMENT_MS });
    this.#pass("after pay");
    const mail = () => step("mail", () => this.#work("mail"), { backoff: () => 5 * MOMENT_MS });
    try {
      if (then === undefined) await receive("go");
      else if (then === "calls a child") await call(Children, "child", null);
      else if (then === "returns") await mail();
      else shield<unknown>(() => then === "leaves a step" ? mail() : call(Children, "child", null));
    } catch (error) {
      await shield(() => step("tidy", () => this.#work("tidy"), { backoff: () => 5 * MOMENT_MS }));
      throw error;
    }
    return "result";
  }

  async #other({ receive }: WorkflowContext<string, Go>): Promise<string> {
    await receive("go");
    return "other";
  }

  #troubleAt(place: Place): Trouble | undefined {
    return this.#isRepaired ? undefined : this.#state.troubles?.[place];
  }

  #pass(place: Place): void {
    if (this.#troubleAt(place) === "throws") throw new Error("A bug");
  }

  async #work(place: Place): Promise<null> {
    const trouble = this.#troubleAt(place);
    if (trouble === "hangs") await this.#repaired.promise;
    if (trouble === "fails") throw new Error("The service is down");
    if (trouble === "rejects") throw new Rejection("rejection");
    // A result that cannot be stored holds the step.
    if (trouble === "holds") return new WeakMap() as never;
    this.effects.push(place);
    return null;
  }
}

function rethrowUnlessRejection(error: unknown): "refused" {
  if (error instanceof Rejection) return "refused";
  throw error;
}

/** The outcome of one request in one state: a cell of the transition table. */
export interface Cell {
  readonly reply: string;
  /** The status a moment after the request. */
  readonly status: string;
  /** How the workflow ends once nothing keeps it from ending. */
  readonly end: string;
  /** The steps and undos that succeed after the request. */
  readonly effects: string;
}

export async function cellOf(state: State, request: Request, store?: Store): Promise<Cell> {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store: store ?? new MemoryStore({ forgets: false }) });
  const scene = new Scene(entities, clock, state, request);
  await scene.reachState(request);
  scene.effects.length = 0;
  const reply = await request.make(scene).catch(rethrowUnlessRejection);
  await clock.advance(MOMENT_MS);
  const status = await statusOf(scene);
  await scene.repair();
  return { reply: `${reply ?? ""}`, status, end: await endOf(scene), effects: scene.effects.join(" ") };
}

async function statusOf({ order }: Scene): Promise<string> {
  const { kind, isPaused, isTerminated, waits } = await order.status();
  const name = isTerminated
    ? "terminated"
    : kind === "running" && waits === "queue"
    ? "queued"
    : waits === "delay"
    ? "delayed"
    : kind;
  return isPaused ? `${name}, paused` : name;
}

async function endOf(scene: Scene): Promise<string> {
  const { kind, error = "" } = await scene.order.status();
  if (kind !== "undone") return await statusOf(scene);
  return `by ${error.includes("timed out") ? "timeout" : error.includes("replaced") ? "replace" : error}`;
}
