/**
 * A page with Cinema's real client, and the record of what it has shown and was told.
 * @module
 */

import { connectOn } from "../../../../src/web/browser/connect.ts";
import { HttpSocket } from "../../../../src/web/browser/http_socket.ts";
import { CallError } from "../../../../src/web/browser/mod.ts";
import type { Platform } from "../../../../src/web/browser/platform.ts";
import type { Page as Client } from "../../../src/web/site.ts";
import type { Dice } from "../runner/dice.ts";
import type { Replicas } from "../world/replicas.ts";
import { Link, type Server } from "./link.ts";
import type { LinkFault, Request, Visit } from "./plan.ts";
import { ORIGIN } from "./server.ts";

/** One call of a page, and what has become of it. */
export interface Call {
  readonly id: string;
  readonly target: "room" | "draft";
  outcome?: "ok" | "aborted" | CallError["outcome"];
  reply?: unknown;
  /** The number of the page's connection when the call was made, and when it settled. */
  firstConnection?: number;
  lastConnection?: number;
}

type Followed = { readonly kind: "reset" } | { readonly kind: "event"; readonly event: { readonly id: string } };

/** A page whose link fails for longer than this may be taken for gone. */
export const AWAY_MS = 1_000;
const CUTS_MS_MAX = 3_000;

/** One page, from its arrival on. */
export class Page {
  readonly who: string;
  readonly room: string;
  readonly showsAllLines: boolean;
  /** The call that starts the page's workflow. */
  readonly start: Call = { id: "start", target: "draft" };
  readonly calls: Call[] = [];
  /** The ids of the lines that it shows. */
  readonly lines: string[] = [];
  /** The errors that have ended its streams. */
  readonly errors: string[] = [];
  /** The latest live answer. */
  length: unknown;
  state: "open" | "leaving" | "left" = "open";
  /** The times during which its link has failed, or has led to a replica that was not up. */
  readonly outages: { readonly from: number; readonly to: number }[] = [];
  /** The times at which it has opened a connection. */
  readonly connectedAt: number[] = [];
  readonly link: Link;
  readonly #replicas: Replicas;
  readonly #client: Pick<Client, "at" | "close">;
  readonly #pending: Promise<void>[] = [];

  constructor(visit: Visit, replicas: Replicas, servers: readonly Server[], dice: Dice) {
    this.who = visit.who;
    this.room = visit.room;
    this.showsAllLines = visit.last === undefined;
    this.#replicas = replicas;
    this.link = new Link(replicas.fleet.clock, visit.latencyMs);
    this.#client = this.#connect(visit, servers, dice);
    replicas.history.note(this.who, `enters ${this.room} over ${visit.transport}`);
    const room = this.#client.at("room", this.room);
    this.#read(room.follow({ onPresence() {}, last: visit.last }) as ReadableStream<Followed>, (item) => {
      if (item.kind === "reset") this.lines.length = 0;
      else this.lines.push(item.event.id);
    });
    this.#read(room.live({ type: "length" }), (length) => this.length = length);
    this.#record(this.start, this.#client.at("draft", this.who).start(undefined as never, { timeout: 100_000 }));
    this.send(visit.firstRequest);
  }

  send({ id, method, isRejected, extra, timeout, abortsAfterMs }: Request): void {
    const abort = new AbortController();
    if (abortsAfterMs !== null) this.link.clock.schedule(abortsAfterMs, () => abort.abort());
    const options = { timeout, signal: abort.signal };
    const line = { id, who: this.who, isRejected, extra, padding: extra === "large" ? "x".repeat(30_000) : "" };
    const isNote = method === "send" || method === "ask";
    const call: Call = { id, target: isNote ? "draft" : "room" };
    const reply = isNote
      ? this.#client.at("draft", this.who)[method]({ type: "note", id }, options)
      : this.#client.at("room", this.room).send({ type: method, ...line }, options);
    this.calls.push(call);
    this.#record(call, reply);
  }

  suffer(fault: LinkFault): void {
    const link = this.link;
    const { now, history } = this.#replicas;
    history.note(this.who, JSON.stringify(fault));
    history.count(`fault ${fault.kind}`);
    if (fault.kind === "page goes silent" || fault.ms > AWAY_MS) this.outages.push({ from: now, to: now + fault.ms });
    if (fault.kind === "page stalls") link.stalledUntil = now + fault.ms;
    else if (fault.kind === "page goes silent") link.silence(fault.losesSent);
    else {
      for (let ms = 0; ms < Math.min(fault.ms, CUTS_MS_MAX); ms += fault.everyMs) {
        link.clock.schedule(ms, () => link.cut(fault.losesSent ? "lost" : fault.ms));
      }
    }
  }

  /** Resolves when all calls so far have settled. */
  settled(): Promise<unknown> {
    return Promise.all(this.#pending);
  }

  async leave(): Promise<void> {
    this.state = "leaving";
    await this.settled();
    this.#replicas.history.note(this.who, "leaves");
    this.state = "left";
    this.#client.close();
  }

  #connect({ who, transport }: Visit, servers: readonly Server[], dice: Dice): Pick<Client, "at" | "close"> {
    const link = this.link;
    const { clock } = link;
    const anyUp = () => dice.pick(servers.filter(({ run }) => run.state === "up"));
    const platform: Platform = {
      now: () => clock.now(),
      wallTime: () => clock.now(),
      schedule: (ms, callback) => clock.schedule(ms, callback).cancel,
      random: () => dice.next(),
      unique: () => `${dice.next()}`,
      open: () => {
        // The load balancer notices only after a while that a replica has gone.
        const server = dice.chance(0.9) ? anyUp() : dice.pick(servers);
        this.#replicas.history.note(who, `connects to ${server.run.name}`);
        if (server.run.state !== "up") this.outages.push({ from: clock.now(), to: clock.now() });
        this.connectedAt.push(clock.now());
        return link.open(server);
      },
    };
    // Each request may reach another replica.
    const overHttp = (url: string | URL) => {
      this.connectedAt.push(clock.now());
      return new HttpSocket(url, platform, (url, init) => link.fetch(anyUp(), url, init));
    };
    return connectOn(platform, {
      url: `${ORIGIN}/api`,
      token: who,
      ...transport === "http" && { transport: overHttp },
    });
  }

  async #read<T>(stream: ReadableStream<T>, take: (item: T) => unknown): Promise<void> {
    try {
      for await (const item of stream) take(item);
    } catch (error) {
      this.errors.push(`${error}`);
    }
  }

  #record(call: Call, reply: Promise<unknown>): void {
    const { history } = this.#replicas;
    const settle = (outcome: NonNullable<Call["outcome"]>, value: unknown) => {
      call.outcome = outcome;
      call.reply = value;
      call.lastConnection = this.connectedAt.length;
      history.note(this.who, `learns of ${call.id}: ${outcome}, ${value}`);
    };
    call.firstConnection = Math.max(1, this.connectedAt.length);
    history.note(this.who, `sends ${call.id} to its ${call.target}`);
    this.#pending.push(reply.then((value) => settle("ok", value), (error) => settle(outcomeOf(error), `${error}`)));
  }
}

function outcomeOf(error: Error): NonNullable<Call["outcome"]> {
  if (error instanceof CallError) return error.outcome;
  return error.name === "AbortError" ? "aborted" : "failed";
}
