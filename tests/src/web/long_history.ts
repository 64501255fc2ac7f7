// Readers of histories that are long, or change beneath them.
//
//     deno task test:slow gateway

import { assertEquals } from "@std/assert";
import { ActorSystem, systemClock } from "../../../mod.ts";
import type { Gateway } from "../../../src/web/mod.ts";
import { Entities, SqliteStore } from "../../../src/durable/mod.ts";
import { SeededRandom } from "../../../src/testing/spi.ts";
import { inFolder } from "../../support/folder.ts";
import { Page } from "../durable/feed/answers.ts";
import { serve, writeLongOutput } from "../durable/feed/store_rules.ts";
import { hostRooms, Rooms } from "./kinds.ts";
import { collect, openGateway, openPage, Site, textsOf } from "./site.ts";

interface Server {
  store: SqliteStore;
  tell(text: string): Promise<number>;
  /** Opens the gateway, so that the client can reconnect. */
  listen(): void;
}

Deno.test("a page is told to start over after a restore, and that history is gone after a compaction", () =>
  inFolder(async (folder) => {
    let api: Gateway<unknown>;
    const run = async (file: string, act: (server: Server) => Promise<void>) => {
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
    await run("chat.db", async ({ store, tell, listen }) => {
      await tell("kept");
      await store.backup(`${folder}/backup.db`);
      await tell("lost");
      listen();
      assertEquals(await (next = follow(50))(2), ["kept", "lost"]);
    });
    await run("backup.db", async ({ tell, listen }) => {
      await tell("same number");
      listen();
      assertEquals(await next(3), ["reset", "kept", "same number"]);
    });
    await run("backup.db", async ({ store, tell, listen }) => {
      await Promise.all(Array.from({ length: 100 }, (_, n) => tell(`${n + 3}`)));
      await store.compact({ onlyDeleted: false });
      listen();
      for (const read of [next, follow(50)]) assertEquals(await read(3), ["truncated", "101", "102"]);
      assertEquals(await follow(2)(2), ["101", "102"]);
    });
    page.close();
  }));

Deno.test("follow({ last }) searches many pages for exposed events, and reports truncation at its limit", async () => {
  await using site = await Site.open();
  const room = site.entities.at(Rooms, "r");
  const say = (text: string) => site.run(room.send({ type: "say", text, user: "" }));
  const whisper = async (times: number) => {
    for (; times > 0; times -= 1_000) await site.run(room.send({ type: "whisper", times: Math.min(times, 1_000) }));
  };
  const latest = async (last: number) => {
    const items = collect(site.page("ada").at("room", "r").follow({ last }));
    await site.clock.advance(100);
    return items[0]?.isTruncated ? ["truncated", ...textsOf(items.slice(1))] : textsOf(items);
  };
  for (const [text, times] of [["a", 1], ["b", 1_200], ["c", 0], ["d", 50]] as const) {
    await say(text);
    await whisper(times);
  }
  for (const last of [0, 1, 2, 3, 4, 5, 9_999]) {
    assertEquals(await latest(last), ["a", "b", "c", "d"].slice(Math.max(0, 4 - last)));
  }
  await whisper(9_000);
  assertEquals([await latest(2), await latest(3)], [["c", "d"], ["truncated", "c", "d"]]);
  for (let n = 0; n < 17; n++) await say("x".repeat(1_000_000));
  assertEquals([(await latest(16)).length, (await latest(17))[0] === "truncated"], [16, true]);
});

Deno.test("an output that an earlier release has compacted counts as expired", () =>
  inFolder(async (folder) => {
    await using source = await SqliteStore.open(`${folder}/source.db`);
    await using target = await SqliteStore.open(`${folder}/target.db`);
    await serve(source, writeLongOutput);
    const lines = (await new Response(source.export()).text()).trim().split("\n").map((line) => JSON.parse(line));
    const { snapshot, ...base } = lines.find((line) => line.kind === "cinema.output" && "snapshot" in line);
    const compacted = lines.flatMap(({ lines: _, ...line }) => {
      if (line.kind !== base.kind || !(line.seq <= base.seq)) return [line];
      return "state" in line ? [{ ...base, state: snapshot }] : [];
    });
    await target.import(new Response(compacted.map((line) => `${JSON.stringify(line)}\n`).join("")).body!);
    await serve(target, async (entities) => {
      const page = new Page(entities, "long");
      assertEquals([await page.ended, page.types, page.end], [undefined, ["ended"], "done"]);
    });
  }));
