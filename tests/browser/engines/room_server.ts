/**
 * The program behind `RoomSite`. Its arguments are a port, a folder with its store and its scripts, and whether it
 * accepts WebSockets. It prints `Ready`, and then the notes of its rooms.
 * @module
 */

import { Rejection } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, Entities, entity, topic, workflow } from "@cinema/cinema/durable";
import { gateway } from "@cinema/cinema/web";
import { z } from "zod";
import { respond, type Scripts } from "./site.ts";
import { upgradeOnDeno } from "../../support/deno_upgrade.ts";

const [port, folder, acceptsSockets] = Deno.args;

/** The calls of `hold` wait for this, until a request to `/release`. */
const released = Promise.withResolvers<void>();

const Lines = topic<string>("lines");

class Log {
  count = 0;
  said(_: { text: string }): void {
    this.count++;
  }
}

class Room extends DurableMethodActor<Log> {
  say({ text }: { text: string }, ctx: DurableContextOf<Room>): void {
    this.persist({ type: "said", text });
    ctx.publish(text);
    ctx.publish(Lines, "all", text);
  }
  count(): number {
    return this.state.count;
  }
  echo({ text }: { text: string }): string {
    return text;
  }
  values(): { date: Date; map: Map<number, Set<bigint>>; bytes: Uint8Array } {
    return { date: new Date(7), map: new Map([[1, new Set([2n])]]), bytes: new Uint8Array([0, 255]) };
  }
  refuse(): void {
    throw new Rejection("No");
  }
  async hold(): Promise<void> {
    console.log("holding");
    await released.promise;
  }
  save({ text }: { text: string }): void {
    console.log(`saved ${text}`);
  }
  scores(): number[] {
    return [3, 1];
  }
}
const Rooms = entity<Room>("room");

const Answers = workflow("answer", (question: string, { step }) =>
  step("repeat", async ({ output }) => {
    const writer = output.getWriter();
    for (const letter of question) await writer.write(letter);
  }));

const entities = await Entities.open(`${folder}/store.db`);
entities.host(Rooms, () => new Room(new Log()));
entities.host(Answers);

const text = z.object({ text: z.string() });
const api = gateway(entities, {
  origins: [`http://127.0.0.1:${port}`],
  authenticate(token, request) {
    const id = token ?? /\bvisitor=(\w+)/.exec(request.headers.get("cookie") ?? "")?.[1];
    return id === undefined || id === "wrong" ? undefined : { id };
  },
  kinds: ({ expose, accept }) => ({
    room: expose(Rooms, {
      allow: () => true,
      send: { say: accept(text), echo: accept(text), values: accept(), refuse: accept(), hold: accept() },
      live: { count: accept() },
      follow: { state: Log, events: ["said"] },
      subscribe: true,
      presence: ({ id }) => ({ name: id, isTyping: false }),
      setPresence: accept(z.boolean(), (isTyping, { id }) => ({ name: id, isTyping })),
    }),
    lines: expose(Lines, { allow: () => true, subscribe: true }),
    answer: expose(Answers, { allow: () => true, start: accept(z.string()), output: true }),
    // The fragments of the manual use these two names.
    game: expose(Rooms, { allow: () => true, live: { scores: accept() } }),
    draft: expose(Rooms, { allow: () => true, send: { save: accept(text) } }),
  }),
});
export type Api = typeof api;

const scripts: Scripts = JSON.parse(await Deno.readTextFile(`${folder}/scripts.json`));
Deno.serve({ hostname: "127.0.0.1", port: Number(port), onListen: () => console.log("Ready") }, (request) => {
  const { pathname } = new URL(request.url);
  if (request.headers.has("upgrade") && acceptsSockets !== "true") return new Response(null, { status: 400 });
  if (pathname.startsWith("/api")) return api.fetch(request, upgradeOnDeno);
  if (pathname === "/release") released.resolve();
  const response = respond(request, scripts);
  response.headers.set("set-cookie", "visitor=ada; HttpOnly; SameSite=Lax; Path=/");
  return response;
});
