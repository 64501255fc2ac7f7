// Actors and workflows that make a sample by its name, or describe what they are given.

import { Actor, type Message, Rejection } from "../../mod.ts";
import { type ThreadModule, threadModule } from "../../cluster/threads/mod.ts";
import { json, type Protocol, protocol } from "../../remote/mod.ts";
import {
  Collection,
  DurableActor,
  type DurableContext,
  type Entities,
  type Entity,
  entity,
  type Workflow,
  workflow,
} from "../../src/durable/mod.ts";
import { boxOf, Closed, describe } from "./samples.ts";

/** Where the sample comes out: in the reply, or in a part of what is thrown. */
export type Way = "reply" | "detail" | "field" | "cause";

export interface Give extends Message<unknown> {
  type: "give";
  name: string;
  way: Way;
}
export interface Take extends Message<string> {
  type: "take";
  box: unknown;
}
interface Keep extends Message {
  type: "keep";
  name: string;
  as: "state" | "row" | "timer" | "tell";
}
interface Show extends Message<string | undefined> {
  type: "show";
}
interface Note extends Message {
  type: "note";
  name: string;
}

/** What a workflow does with the sample. */
export interface Job {
  way: Way | "input" | "message" | "ask" | "step" | "output" | "given up";
  name: string;
  box?: unknown;
}

export const Vaults: Entity<Give | Take | Keep | Show> = entity("vault");
export const Diaries: Entity<Note | Show> = entity("diary");
export const Clerks: Entity<Give | Take> = entity("clerk");
export const Jobs: Workflow<Job, unknown, Give | Take> = workflow("job");

export const ClerkProtocol: Protocol<Give | Take> = protocol<Give | Take>({
  give: { name: "Give", request: json(), reply: json() },
  take: { name: "Take", request: json(), reply: json() },
});

function give({ name, way }: Pick<Give, "name" | "way">): unknown {
  const box = boxOf(name);
  if (way === "reply") return box;
  if (way === "field") throw new Closed(box);
  if (way === "detail") throw new Rejection("No", box);
  throw Object.assign(new Rejection("No"), { cause: failureWith(box) });
}

function failureWith(box: unknown): Error {
  return Object.assign(new Error("Declined"), { name: "BankError", box });
}

/** The counterpart of `give`. */
export async function received(way: Way, answer: Promise<unknown>): Promise<unknown> {
  if (way === "reply") return await answer;
  const error = await answer.then(() => new Error("Nothing was thrown"), (error) => error);
  if (way === "field" && error instanceof Closed) return error.held;
  if (way === "field" || !(error instanceof Rejection) || error.message !== "No") throw error;
  return way === "detail" ? error.detail : boxIn(error.cause);
}

function boxIn(cause: unknown): unknown {
  const { name, message, box } = (cause ?? {}) as Error & { box: unknown };
  return name === "BankError" && message === "Declined" ? box : `the cause ${cause}`;
}

export class Clerk extends Actor<Give | Take> {
  give(message: Give): unknown {
    return give(message);
  }
  take({ box }: Take): string {
    return describe(box);
  }
}

class Vault extends DurableActor<Give | Take | Keep | Show, { box: unknown; taken: string | null }> {
  readonly rows = new Collection<string, unknown>(this, "rows");

  give(message: Give): unknown {
    return give(message);
  }
  take({ box }: Take): string {
    return this.state.taken = describe(box);
  }
  keep({ name, as }: Keep, ctx: DurableContext<Take>): void {
    const box = boxOf(name);
    if (as === "state") this.state.box = box;
    else if (as === "row") this.rows.set("only", box);
    else if (as === "timer") ctx.runLater(0, { type: "take", box });
    else ctx.tell(Vaults, `told ${name}`, { type: "take", box });
  }
  show(): string | undefined {
    const box = this.state.box ?? this.rows.get("only");
    return box === undefined ? this.state.taken ?? undefined : describe(box);
  }
}

export class Pages {
  seen = "";
  noted({ box }: { box: unknown }): void {
    this.seen = describe(box);
  }
}

class Diary extends DurableActor<Note | Show, Pages> {
  note({ name }: Note): void {
    this.persist({ type: "noted", box: boxOf(name) });
  }
  show(): string {
    return this.state.seen;
  }
}

export function hostClerks(entities: Entities): void {
  entities.hostInMemory(Clerks, () => new Clerk());
}

export function hostStored(entities: Entities): void {
  entities.host(Vaults, () => new Vault({ box: null, taken: null }));
  entities.host(Diaries, () => new Diary(new Pages()));
  entities.host(Jobs, async ({ way, name, box }, { step, receive, reply }) => {
    if (way === "reply" || way === "detail" || way === "field" || way === "cause") return give({ name, way });
    if (way === "ask") return void reply(await receive("give"), boxOf(name));
    if (way === "output") return await step("write", ({ output }) => output.getWriter().write(boxOf(name)));
    if (way === "message") box = (await receive("take")).box;
    if (way === "step") box = await step<unknown>("make", () => boxOf(name));
    if (way === "given up") {
      try {
        await step("fail", () => Promise.reject(failureWith(boxOf(name))), { tries: 1 });
      } catch (error) {
        box = boxIn((error as Error).cause);
      }
    }
    // This comes after a restart, so the value is that of a replay.
    reply(await receive("give"), describe(box));
    return undefined;
  }, { strict: true });
}

export const ClerkThreads: ThreadModule = threadModule(import.meta.url, ({ system, node }) => {
  console.warn = () => {};
  node.register("clerk", system.spawn(() => new Clerk()), ClerkProtocol);
});
