// What the gateways of the tests serve.

import { Actor, type Message, Rejection } from "../../../mod.ts";
import type { Exposed, GatewayTools, GatewayUser, StandardSchema } from "../../../src/web/mod.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  type Entity,
  entity,
  type HostOptions,
  type Workflow,
  workflow,
} from "../../../src/durable/mod.ts";

/** A marker in server errors and unexposed events, by which tests detect leaks to the client. */
export const SECRET = "hunter2";

export interface Say extends Message<number> {
  type: "say";
  user: string;
  text: string;
}
export interface Count extends Message<number> {
  type: "count";
}
interface Whisper extends Message {
  type: "whisper";
  times?: number;
}
interface Erase extends Message {
  type: "erase";
}
type RoomMessage = Say | Count | Whisper | Erase;
export const Rooms: Entity<RoomMessage> = entity<RoomMessage>("room");
export const Tallies: Entity<Count> = entity<Count>("tally");
export const Answers: Workflow<string, string, Say> = workflow<string, string, Say>("answer");

export class Log {
  lines = 0;
  said(_: { user: string; text: string }): void {
    this.lines++;
  }
  whispered(_: { text: string }): void {}
}

/** How often `count` of a room was asked. */
export const asked = { count: 0 };

class Room extends DurableActor<RoomMessage, Log> {
  say({ user, text }: Say): number {
    if (text === "reject") throw new Rejection("Not here", { seat: 1 });
    if (text === "crash") throw new Error(SECRET);
    this.persist({ type: "said", user, text });
    return this.state.lines;
  }
  count(): number {
    asked.count++;
    return this.state.lines;
  }
  whisper({ times = 1 }: Whisper): void {
    for (let n = 0; n < times; n++) this.persist({ type: "whispered", text: SECRET });
  }
  erase(_: Erase, ctx: DurableContext<RoomMessage>): void {
    ctx.delete();
  }
}

class Tally extends Actor<Count> {
  #count = 0;
  count(): number {
    return ++this.#count;
  }
}

export function hostRooms(entities: Entities, options?: HostOptions): void {
  entities.host(Rooms, () => new Room(new Log()), options);
}

export function host(entities: Entities): void {
  hostRooms(entities);
  entities.hostInMemory(Tallies, () => new Tally());
  let tries = 0;
  entities.host(Answers, async (question, { step, receive, reply }) => {
    if (question === "reject") {
      throw new Rejection("No", { most: 3, cause: Object.assign(new Error(SECRET), { SECRET }) });
    }
    await step("ask", async ({ output }) => {
      const writer = output.getWriter();
      await writer.write(`${question} ${++tries}`);
      if (question === "fail" || (question === "flaky" && tries === 1)) throw new Error(SECRET);
    }, { tries: 2 });
    const message = await receive("say");
    reply(message, message.text.length);
    return message.user;
  });
}

/** A schema for the values that pass a test. Like some real ones, it keeps fields that it does not know. */
export function schema<T>(isValid: (value: T) => boolean): StandardSchema<T> {
  const issues = [{ message: "Wrong", path: [{ key: "text" }] }];
  return { "~standard": { validate: (value) => isValid(value as T) ? { value: value as T } : { issues } } };
}

/** A key that begins with `@` belongs to the user of that name. */
export function listKinds(
  { expose, accept }: GatewayTools<GatewayUser>,
): Record<string, Exposed<GatewayUser, unknown>> {
  const allow = (user: GatewayUser, key: string) => !key.startsWith("@") || key === `@${user.id}`;
  const line = schema<{ text: string }>((value) => typeof value?.text === "string");
  const say = accept(line, ({ text }, user) => ({ text, user: user.id }));
  const text = schema<string>((value) => typeof value === "string");
  return {
    room: expose(Rooms, {
      allow,
      send: { say, count: accept() },
      live: { count: accept(), say },
      follow: { state: Log, events: ["said"] },
      presence: (user) => user.id,
      setPresence: accept(text, (doing, user) => `${user.id} ${doing}`),
    }),
    tally: expose(Tallies, { allow, send: { count: accept() } }),
    answer: expose(Answers, { allow, start: accept(text), send: { say }, ask: { say }, cancel: true, output: true }),
    closed: expose(Answers, { allow }),
  };
}
