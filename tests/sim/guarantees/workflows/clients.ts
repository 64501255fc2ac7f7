/**
 * The clients of the workflows. They start them, send them messages, cancel them, and wait for replies and results.
 * @module
 */

import { MessageError, Rejection } from "@cinema/cinema";
import { outcomeOf } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import type { Call, NoteCall, Operation, Order } from "./plan.ts";
import type { Dossier, Outcome, Wait, WorkflowRecord } from "./record.ts";
import { KINDS, Reruns } from "./workflows.ts";

const TIMEOUT_MS = 5_000;

/** Makes all calls of an order, each at its time. */
export function placeOrder(record: WorkflowRecord, { key, job, calls }: Order): void {
  const dossier = record.open(key, job);
  for (const [index, call] of calls.entries()) {
    record.replicas.later(call.afterMs, call.from, (run) => new Client(record, dossier, run).call(call, index + 1));
  }
}

/** The calls of one replica about one workflow. */
class Client {
  readonly #record: WorkflowRecord;
  readonly #dossier: Dossier;
  readonly #run: Run;

  constructor(record: WorkflowRecord, dossier: Dossier, run: Run) {
    this.#record = record;
    this.#dossier = dossier;
    this.#run = run;
  }

  /** Makes a call. Its number tells its input apart from that of other starts. */
  call(call: Call, number: number): Promise<void> {
    const { replicas } = this.#record;
    switch (call.is) {
      case "start":
        return replicas.finishing(this.#run, this.#recorded("start", this.#start(number, call.timeout)));
      case "cancel":
        return replicas.finishing(this.#run, this.#recorded("cancel", this.#cancel(number % 2 === 0)));
      case "send":
        return replicas.finishing(this.#run, this.#recorded(call.type, this.#send(call)));
      case "ask":
        // A replica closes without waiting for a reply, which may take as long as the workflow does.
        return this.#recorded(call.type, this.#ask(call));
      default:
        return this.#recorded(call.is, this.#operate(call.is, number));
    }
  }

  #ref(idempotencyKey?: string) {
    const { job, key } = this.#dossier;
    return this.#run.entities!.at(KINDS[job.kind], key, { idempotencyKey });
  }

  async #start(start: number, timeout: number | null): Promise<void> {
    const ref = this.#ref();
    const isFirst = await ref.start({ ...this.#dossier.job, start }, timeout === null ? {} : { timeout });
    if (!isFirst) return;
    this.#dossier.firsts.add(start);
    this.#watch("result", ref.result().then((facts) => this.#record.learn(facts)));
  }

  async #restart(number: number): Promise<void> {
    const { key, restarts } = this.#dossier;
    const id = `${key} restart ${number}`;
    const earlier = [...restarts.keys()];
    if (await this.#run.entities!.at(Reruns, `${key}+`).start({ type: "restart", id })) restarts.set(id, earlier);
  }

  async #cancel(early: boolean): Promise<void> {
    if (!await this.#ref().cancel("", { timeout: TIMEOUT_MS, early })) return;
    this.#dossier.isCancelled = true;
    this.#dossier.cancelledSince = Math.min(this.#dossier.cancelledSince, this.#record.replicas.tick());
  }

  async #operate(operation: Operation, number: number): Promise<void> {
    const entities = this.#run.entities!;
    const until = STORE_EPOCH + this.#record.replicas.now + 8_000;
    if (operation === "retry") this.#record.noteRetry(this.#dossier.key);
    if (operation === "restart") await this.#restart(number);
    else if (operation === "break") await entities.pauseQueue(KINDS.queued, { until });
    else if (operation === "pauseQueue" || operation === "resumeQueue") await entities[operation](KINDS.queued);
    else await this.#ref()[operation]();
  }

  async #send({ type, isKeyed, early }: NoteCall): Promise<void> {
    const { key } = this.#dossier;
    const wasAccepted = this.#dossier.outcomesOf(type).includes("accepted");
    if (wasAccepted) this.#record.history.cover("a retry gets the first answer");
    try {
      await this.#ref(isKeyed ? type : undefined).send({ type }, { timeout: TIMEOUT_MS, early });
      this.#record.history.called("WorkflowRef.send");
    } catch (error) {
      // A refusal is not stored, so a retry may be accepted after it. The reverse would be wrong.
      const isReversed = wasAccepted && error instanceof Rejection;
      if (isReversed) this.#record.history.violate("a retry gets the first answer", `${type} of ${key}: ${error}`, key);
      throw error;
    }
  }

  #ask({ type, isKeyed, early }: NoteCall): Promise<void> {
    const reply = this.#ref(isKeyed ? type : undefined).ask({ type }, { early });
    const learnt = reply.then((id) => {
      this.#record.history.called("WorkflowRef.ask");
      this.#record.learn({ [id]: type });
    });
    this.#watch(`ask ${type}`, learnt);
    return learnt;
  }

  async #recorded(what: string, call: Promise<void>): Promise<void> {
    const { history, replicas } = this.#record;
    const { key, calls } = this.#dossier;
    const entry = { what, outcome: "unknown" as Outcome };
    calls.push(entry);
    history.note(key, `gets the call ${what} from ${this.#run.name}`);
    const error = await call.catch((error) => error);
    if (error === undefined) entry.outcome = "accepted";
    else entry.outcome = error instanceof Rejection ? "rejected" : outcomeOf(error);
    history.note(key, `answers ${what} from ${this.#run.name} as ${entry.outcome} ${error ?? ""}`);
    const hasFailed = entry.outcome !== "accepted" && entry.outcome !== "rejected";
    // The replica's own close ends only the calls that it has not waited for.
    if (hasFailed && replicas.setup.weather === "calm" && !this.#isClosed) {
      history.violate("a shutdown fails nothing", `${what} of ${key}: ${error}`, key);
    }
  }

  async #watch(what: string, call: Promise<void>): Promise<void> {
    const { history, replicas } = this.#record;
    const { key, waits } = this.#dossier;
    const wait: Wait = { run: this.#run, what };
    const beganAt = replicas.now;
    waits.push(wait);
    const error = await call.catch((error) => error);
    if (error === undefined) wait.end = "done";
    else wait.end = error instanceof Rejection ? "undone" : "failed";
    history.note(key, `ends the wait of ${this.#run.name} for its ${what} as ${wait.end} ${error ?? ""}`);
    const troubles = replicas.fleet.troublesIn(beganAt, replicas.now);
    if (troubles.some(({ kind }) => kind === "failing reads")) history.cover("a wait outlasts a failed read");
    if (wait.end !== "failed" || this.#isClosed) return;
    const text = `${what} of ${key}: ${error}`;
    if (replicas.setup.weather === "calm") history.violate("a shutdown fails nothing", text, key);
    const isAboutDelivery = error instanceof MessageError && error.outcome !== "handled";
    if (!isAboutDelivery) history.violate("a wait outlasts a failed read", text, key);
  }

  get #isClosed(): boolean {
    return this.#run.stage !== "none" && this.#run.stage !== "the workload";
  }
}
