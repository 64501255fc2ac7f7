/**
 * A node that runs in `b955204` as well as in this checkout, for `old_values.ts`. It prints its two addresses. Then it
 * takes the name of a command and its arguments as a line of JSON, and prints the outcome.
 *
 * @module
 */

import { Actor, ActorSystem, type Message, Rejection } from "@cinema/cinema";
import { connect } from "@cinema/cinema/client";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import {
  Collection,
  DurableActor,
  type DurableContext,
  Entities,
  type Entity,
  entity,
  PostgresStore,
  type Workflow,
  workflow,
} from "@cinema/cinema/durable";
import { json, type Protocol, protocol } from "@cinema/cinema/remote";
import { type Gateway, gateway } from "@cinema/cinema/web";
import { toLines } from "../support/to_lines.ts";
import { postgresJs } from "../postgres/clients.ts";

export const SAMPLES: Record<string, unknown> = {
  plain: { $Date: "not a tag" },
  date: new Date(0),
  map: new Map([["a", 1n]]),
};

export interface Do extends Message<unknown> {
  readonly type: "do";
  readonly what: "give" | "reject" | "take" | "state" | "row" | "timer" | "tell" | "note" | "show";
  readonly sample?: string;
  readonly value?: unknown;
}

export const Vaults: Entity<Do> = entity<Do>("vault");
export const Inboxes: Entity<Do> = entity<Do>("inbox");
export const Diaries: Entity<Do> = entity<Do>("diary");
export const Clerks: Entity<Do> = entity<Do>("clerk");
export const Jobs: Workflow<{ input?: unknown; sample?: string }, string, Do> = workflow("job");
export const DoProtocol: Protocol<Do> = protocol<Do>({ do: { name: "Do", request: json(), reply: json() } });

/** Ms after which the timers are due. The new node has left by then. */
export const TIMER_MS = 8_000;

export function show(value: unknown): string {
  return Deno.inspect(value, { breakLength: Infinity });
}

function answer({ what, sample = "", value }: Do): unknown {
  if (what === "reject") throw new Rejection("No", SAMPLES[sample]);
  return what === "give" ? SAMPLES[sample] : show(value);
}

export class Clerk extends Actor<Do> {
  do(message: Do): unknown {
    return answer(message);
  }
}

class Vault extends DurableActor<Do, { value: unknown }> {
  readonly rows = new Collection<string, unknown>(this, "rows");
  do(message: Do, ctx: DurableContext<Do>): unknown {
    const { what, sample, value = SAMPLES[sample!] } = message;
    if (what === "show") return show(this.state.value ?? this.rows.get("only"));
    if (what === "state") this.state.value = value;
    else if (what === "row") this.rows.set("only", value);
    else if (what === "timer") ctx.runLater(TIMER_MS, { type: "do", what: "state", value });
    else if (what === "tell") ctx.tell(Inboxes, sample!, { type: "do", what: "state", value });
    else return answer(message);
    return undefined;
  }
}

export class Notes {
  seen = "";
  noted({ value }: { value: unknown }): void {
    this.seen = show(value);
  }
}

class Diary extends DurableActor<Do, Notes> {
  do({ what, sample }: Do): string {
    if (what === "note") this.persist({ type: "noted", value: SAMPLES[sample!] });
    return this.state.seen;
  }
}

/** The old node has them from the start, so that the new one's tells go there. */
export function hostInboxes(entities: Entities): void {
  entities.host(Inboxes, () => new Vault({ value: null }));
}

export function host(entities: Entities): void {
  entities.host(Vaults, () => new Vault({ value: null }));
  entities.host(Diaries, () => new Diary(new Notes()));
  entities.hostInMemory(Clerks, () => new Clerk());
  entities.host(Jobs, async ({ input, sample }, { step, receive }) => {
    const made = await step<unknown>("make", () => SAMPLES[sample!]);
    const { value } = await receive("do");
    return show(input ?? made ?? value);
  });
}

/** Serves a gateway, and returns its URL. */
export function serve(entities: Entities): string {
  const any = { "~standard": { validate: (value: unknown) => ({ value: value as Do }) } };
  const api = gateway(entities, {
    origins: [],
    authenticate: () => ({ id: "ada" }),
    kinds: ({ expose, accept }) => ({
      vault: expose(Vaults, { allow: () => true, send: { do: accept(any) } }),
      diary: expose(Diaries, { allow: () => true, follow: { state: Notes, events: ["noted"] } }),
    }),
  });
  return `http://127.0.0.1:${Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, api.fetch).addr.port}`;
}

/** A page of this commit. */
// deno-lint-ignore no-explicit-any
export function pageOf(url: string): any {
  return connect<Gateway<unknown>>(url);
}

/** What a caller has got within three seconds: a value, a rejection, or the name of an error. */
export async function outcomeOf(call: () => Promise<unknown>, waitMs = 3_000): Promise<string> {
  const waiting = new Promise<string>((resolve) => setTimeout(resolve, waitMs, "waits"));
  try {
    return await Promise.race([waiting, call().then((value) => typeof value === "string" ? value : show(value))]);
  } catch (error) {
    const { name, outcome, detail } = error as Error & { outcome: string; detail: unknown };
    if (error instanceof Rejection || outcome === "rejected") return `rejected ${show(detail)}`;
    return name === "CallError" ? outcome : name;
  }
}

export async function firstEvent(items: ReadableStream): Promise<unknown> {
  for await (const item of items) return item.event.value;
  throw new Error("The stream has ended");
}

async function main(url: string): Promise<void> {
  const system = new ActorSystem({ askTimeout: 60_000, onUnobservedFailure: () => {} });
  const store = await PostgresStore.open(postgresJs(url).client);
  const node = new ClusterNode("old", "127.0.0.1:0", { preset: "local" });
  await node.join([]);
  node.register("old clerk", system.spawn(() => new Clerk()), DoProtocol);
  const entities = await Entities.open(system, { store, node });
  hostInboxes(entities);
  const client = new ClusterClient(node);
  const commands: Record<string, (key: string, message: Do, more: string) => Promise<unknown>> = {
    host: () => Promise.resolve(host(entities)),
    send: (key, message, kind) => entities.at(entity<Do>(kind), key).send(message),
    once: (key, message) => entities.at(Vaults, key, { idempotencyKey: "once" }).send(message),
    remote: (name, message) => node.waitForActor(name).then(() => client.remoteAddr(name, DoProtocol).send(message)),
    follow: (key) => firstEvent(entities.follow(Diaries, key, Notes)),
    result: (key) => entities.at(Jobs, key).result(),
    pageSends: (key, message, url) => pageOf(url).at("vault", key).send(message),
    pageFollows: (key, _, url) => firstEvent(pageOf(url).at("diary", key).follow()),
  };
  console.log(JSON.stringify([node.addr, serve(entities)]));
  for await (const line of toLines(Deno.stdin.readable)) {
    const [waitMs, name, key, message, more] = JSON.parse(line);
    console.log(await outcomeOf(() => commands[name]!(key, message, more), waitMs));
  }
}

if (import.meta.main) {
  await main(Deno.args[0]!);
  Deno.exit();
}
