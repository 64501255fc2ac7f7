/**
 * The clients of the durable actors, and the record of what they and the actors' readers were told.
 * @module
 */

import { MessageError } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/durable";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import type { Replicas } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import { type Command, hostActors, Journal, KINDS, Refusal, type Sight } from "./actors.ts";
import { type Burst, DEFAULT_TIMEOUT_MS, LASTING_KEYS, nameOf, type Place, type Request } from "./plan.ts";

/** A request, and all calls that have carried it. Only one with an idempotency key has several. */
export interface Sent extends Request {
  readonly place: Place;
  readonly calls: Call[];
}

/** One call. `began` and `ended` are ticks. */
export interface Call {
  readonly from: Run;
  readonly timeout: number;
  readonly sentAt: number;
  readonly began: number;
  endedAt: number;
  ended: number;
  /** `"sent"` is the result of a tell. */
  outcome: "reply" | "rejection" | "threw" | "sent" | "not-delivered" | "unknown";
  sight?: Sight;
  error?: unknown;
}

/** The length of an actor's log, as a query of the index has seen it. */
export interface Listing {
  readonly key: string;
  readonly length: number;
  readonly began: number;
  readonly ended: number;
}

/** The clients of one history. */
export class Clients {
  readonly sent: Sent[] = [];
  readonly listings: Listing[] = [];
  /** The ids that in-memory actors have been told. */
  readonly sunk: Set<string> = new Set();
  readonly projected: { readonly key: string; readonly ids: readonly string[] }[] = [];
  readonly followers: { readonly run: Run; readonly key: string; readonly ids: string[] }[] = [];
  readonly #replicas: Replicas;
  readonly #failed: Set<string> = new Set();

  constructor(replicas: Replicas) {
    this.#replicas = replicas;
  }

  host(entities: Entities, run: Run): void {
    hostActors(
      entities,
      {
        nonce: () => this.#replicas.tick(),
        work: () => run.sleep(run.dice.chance(0.01) ? 400 : run.dice.pick([0, 2, 15])),
        failOnce: (id) => {
          if (this.#failed.has(id)) return;
          this.#failed.add(id);
          throw new Error("Flaky");
        },
        sink: (id) => this.sunk.add(id),
        project: (key, ids) => this.projected.push({ key, ids }),
      },
      { idleTimeout: this.#replicas.setup.idleTimeout, release: run.release },
    );
    for (const method of ["host", "hostInMemory", "project"]) this.#replicas.history.called(`Entities.${method}`);
  }

  async follow(entities: Entities, run: Run): Promise<void> {
    const key = run.dice.pick(LASTING_KEYS);
    const ids: string[] = [];
    this.followers.push({ run, key, ids });
    try {
      for await (const item of entities.follow(KINDS.events, key, Journal)) {
        if (item.kind === "reset") ids.length = 0;
        else if (item.event.type === "added") ids.push(item.event.id);
      }
    } catch (error) {
      if (run.state === "up") this.#replicas.history.violate("a follower sees the stored events", `${key}: ${error}`);
    }
  }

  async sendBurst(run: Run, { place, requests, resetsAfterMs }: Burst): Promise<void> {
    for (const request of requests) {
      if (run.state !== "up") return;
      const sent: Sent = { ...request, place, calls: [] };
      this.sent.push(sent);
      this.#call(run, sent, request.timeout);
      for (const { afterMs, from } of request.repeats) {
        this.#replicas.later(afterMs, from, (other) => this.#call(other, sent, DEFAULT_TIMEOUT_MS));
      }
      if (request.pauseMs > 0) await run.sleep(request.pauseMs);
    }
    if (resetsAfterMs === undefined) return;
    await run.sleep(resetsAfterMs);
    this.#replicas.history.note("", `${run.name} loses all its connections`);
    this.#replicas.history.count("fault resets");
    this.#replicas.fleet.trouble("resets", [run.host], 0);
    for (const tap of [...run.taps]) tap.reset(true);
  }

  /** Repeats some requests long after their first call. */
  repeatLast(edge: Run): Promise<unknown> {
    return Promise.all(this.sent.filter((sent) => sent.isRepeatedLast).map((sent) => this.#call(edge, sent, 60_000)));
  }

  async queryIndex(run: Run): Promise<void> {
    const began = this.#replicas.tick();
    const query = Array.fromAsync(run.entities!.list(KINDS.plain, { index: "byCount" }));
    const listed = await this.#replicas.finishing(run, query.catch(ignore("A query may fail with the store")));
    for (const { key, fields } of listed ?? []) {
      this.listings.push({ key, length: fields["count"] as number, began, ended: this.#replicas.tick() });
    }
  }

  async #call(from: Run, sent: Sent, timeout: number): Promise<void> {
    const replicas = this.#replicas;
    const { history } = replicas;
    const start = { from, timeout, sentAt: replicas.now, began: replicas.tick() };
    const call: Call = { ...start, endedAt: Infinity, ended: Infinity, outcome: "unknown" };
    const traits = [sent.change?.fate ?? "read", sent.tellsWith, sent.isKeyed && "with a key", timeout];
    sent.calls.push(call);
    history.note(sent.id, `goes from ${from.name} to ${nameOf(sent.place)}: ${traits.filter(Boolean).join(", ")}`);
    Object.assign(call, await replicas.finishing(from, send(from, sent, timeout).catch(resultOf)));
    call.ended = replicas.tick();
    call.endedAt = replicas.now;
    history.count(`call ${call.outcome}`);
    history.note(sent.id, `ends on ${from.name} as ${call.outcome}: ${JSON.stringify(call.sight) ?? call.error}`);
  }
}

type Result = Pick<Call, "outcome" | "sight" | "error">;

async function send(from: Run, sent: Sent, timeout: number): Promise<Result> {
  const { id, place, change, isAsync } = sent;
  const actor = from.entities!.at(KINDS[place.kind], place.key, sent.isKeyed ? { idempotencyKey: id } : {});
  const padding = { padding: "x".repeat(sent.paddingBytes) };
  // The order of the fields is no part of a message's content.
  const fields = sent.calls.length === 1 ? { ...place, ...padding } : { ...padding, ...place };
  const message: Command = change === undefined
    ? { type: isAsync ? "readAsync" : "read" }
    : { ...change, ...fields, id, type: isAsync ? "changeAsync" : "change" };
  // The repeats of a tell are asks, which show what has become of it.
  if (sent.tellsWith === undefined || sent.calls.length > 1) {
    return { outcome: "reply", sight: await actor.send(message, { timeout }) as Sight };
  }
  const result = sent.tellsWith === "trySend" ? actor.trySend(message) : await actor.doSend(message, { timeout });
  return { outcome: result === "sent" ? "sent" : "unknown" };
}

function resultOf(error: unknown): Result {
  if (error instanceof Refusal) return { outcome: "rejection", sight: error.detail };
  const thrown = /As asked (\{.*?\})/.exec(`${error} ${(error as Error).cause}`);
  if (thrown !== null) return { outcome: "threw", sight: JSON.parse(thrown[1]!) };
  const isUndelivered = error instanceof MessageError && error.outcome === "not-delivered";
  return { outcome: isUndelivered ? "not-delivered" : "unknown", error };
}
