// A page whose history changes beneath it, on SQLite and in real time.
//
//     deno task test:gateway

import { assertEquals } from "@std/assert";
import { ActorSystem, systemClock } from "../../../mod.ts";
import type { Gateway } from "../../../remote/gateway/mod.ts";
import { Entities, SqliteStore } from "../../../src/durable/mod.ts";
import { SeededRandom } from "../../../src/testing/mod.ts";
import { inFolder } from "../../src/durable/engines.ts";
import { hostRooms, Rooms } from "./kinds.ts";
import { openGateway, openPage, textsOf } from "./site.ts";

interface Server {
  store: SqliteStore;
  tell(text: string): Promise<number>;
  /** Lets the page come back. */
  listen(): void;
}

Deno.test("a page is told to start over after a restore, and that history is gone after a compaction", () =>
  inFolder(async (folder) => {
    let api: Gateway<unknown>;
    const serve = async (file: string, act: (server: Server) => Promise<void>) => {
      await using system = new ActorSystem();
      await using store = await SqliteStore.open(`${folder}/${file}`);
      await using entities = await Entities.open(system, { store });
      await using stack = new AsyncDisposableStack();
      hostRooms(entities);
      const tell = (text: string) => entities.at(Rooms, "r").send({ type: "say", text, user: "" });
      await act({ store, tell, listen: () => api = stack.use(openGateway(entities)) });
    };
    const page = openPage(systemClock, new SeededRandom(1), () => api, "ada");
    const follow = (last: number) => {
      const reader = page.at("room", "r").follow({ last }).getReader();
      return async (count: number) => {
        // deno-lint-ignore no-explicit-any
        const items: any[] = await Promise.all(Array.from({ length: count }, async () => (await reader.read()).value));
        return items.map((item) => item.isTruncated ? "truncated" : textsOf([item])[0]);
      };
    };
    let next: ReturnType<typeof follow>;
    await serve("chat.db", async ({ store, tell, listen }) => {
      await tell("kept");
      await store.backup(`${folder}/backup.db`);
      await tell("lost");
      listen();
      assertEquals(await (next = follow(50))(2), ["kept", "lost"]);
    });
    await serve("backup.db", async ({ tell, listen }) => {
      await tell("same number");
      listen();
      assertEquals(await next(3), ["reset", "kept", "same number"]);
    });
    await serve("backup.db", async ({ store, tell, listen }) => {
      await Promise.all(Array.from({ length: 100 }, (_, n) => tell(`${n + 3}`)));
      await store.compact();
      listen();
      for (const read of [next, follow(50)]) assertEquals(await read(3), ["truncated", "101", "102"]);
      assertEquals(await follow(2)(2), ["101", "102"]);
    });
    page.close();
  }));
