/**
 * Programs that can tell where their actors run. Each shows a row of "What differs from a local actor" in the manual.
 * @module
 */

import { ask, pool, tell } from "@cinema/cinema";
import { RemoteFailure } from "@cinema/cinema/remote";
import { Cook, Files, Journal, Mirror, News, Topic } from "./actors.ts";
import { drain, errorOf, numerals, outcomeOf } from "./observe.ts";
import type { Program } from "./programs.ts";

/** A program whose `name` is the first cell of its row. */
export interface Difference extends Program {
  readonly node: unknown;
  /** What the program returns on a `RemoteClient`, if that differs from a node. */
  readonly client?: unknown;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    name: "values",
    async run({ start }) {
      const mirror = ask(await start(Mirror));
      const value = new Map([["at", new Date(1)]]);
      const reply = await mirror.reflect({ value });
      return { reply, isCopy: reply !== value, blob: await outcomeOf(() => mirror.reflect({ value: new Blob([]) })) };
    },
    local: { reply: new Map([["at", new Date(1)]]), isCopy: false, blob: "done" },
    node: { reply: new Map([["at", new Date(1)]]), isCopy: true, blob: "MessageRefusedError, not-delivered" },
  },
  {
    name: "methods",
    async run({ start }) {
      const egg = await ask(await start(Cook)).order();
      return await outcomeOf(() => ask(egg).ring());
    },
    local: "done",
    node: "NoRouteError, not-delivered",
  },
  {
    name: "errors",
    async run({ start }) {
      const journal = await ask(await start(Journal)).child({});
      const { cause } = await errorOf(ask(journal).add({ line: "poison" }));
      const files = ask(await start(Files));
      const ofStream = await errorOf((await files.rows({ ending: "bug" })).pipeTo(new WritableStream()));
      await (await files.idle()).cancel("Enough");
      return {
        areRemoteFailures: [cause, ofStream].map((error) => error instanceof RemoteFailure),
        hasErrorAtEnd: (await journal.closed).error !== undefined,
        cancellation: await files.cancellation(),
      };
    },
    local: { areRemoteFailures: [false, false], hasErrorAtEnd: true, cancellation: { isError: false, text: "Enough" } },
    node: { areRemoteFailures: [true, true], hasErrorAtEnd: false, cancellation: { isError: true, text: "Enough" } },
  },
  {
    name: "tells",
    async run({ start }) {
      const journal = await ask(await start(Journal)).child({});
      const burst = numerals(100).filter((line) => journal.trySend({ type: "add", line }) === "sent");
      await ask(journal).lines({ count: burst.length });
      return burst.length;
    },
    local: 100,
    node: 32,
  },
  {
    name: "order",
    async run({ start }) {
      const parent = ask(await start(Journal));
      const journal = await parent.child({ capacity: 1 });
      const gate = new TransformStream<string, string>();
      await tell(journal).pause({ gate: gate.readable });
      for (const line of numerals(100)) tell(journal).add({ line });
      await parent.forward({ to: journal, line: "detour" });
      await gate.writable.close();
      const lines = await ask(journal).lines({ count: 101 });
      return { direct: lines.filter((line) => line !== "detour"), last: lines.at(-1) };
    },
    local: { direct: numerals(100), last: "detour" },
    node: { direct: numerals(100), last: "99" },
  },
  {
    name: "ends",
    async run({ start }) {
      const egg = await ask(await start(Cook)).boiled();
      return { isAliveAtFirst: egg.isAlive, reason: (await egg.closed).reason, isAliveThen: egg.isAlive };
    },
    local: { isAliveAtFirst: false, reason: "stopped", isAliveThen: false },
    node: { isAliveAtFirst: true, reason: "stopped", isAliveThen: false },
  },
  {
    name: "streams",
    async run({ start }) {
      const news = ask(await start(News));
      const slow = await news.subscribe();
      for (const headline of numerals(20)) await news.publish({ headline });
      await news.quit();
      return (await drain(slow)).ending;
    },
    local: "Error: Too slow",
    node: "end",
  },
  {
    name: "spawning and stopping",
    async run({ start, system }) {
      const egg = await ask(await start(Cook)).order();
      return await outcomeOf(() => system.stop(egg));
    },
    local: "done",
    node: "TypeError",
  },
  {
    name: "names, pools and entities",
    async run({ start }) {
      const value = pool([await ask(await start(Cook)).order()]);
      const mirror = ask(await start(Mirror));
      return await outcomeOf(() => mirror.reflect({ value }));
    },
    local: "done",
    node: "MessageRefusedError, not-delivered",
  },
  {
    name: "a `RemoteClient`",
    async run({ start, system }) {
      const topic = await start(Topic);
      const reader = system.spawn(() => new Journal());
      return await outcomeOf(async () => {
        await ask(topic).subscribe({ reader });
        await tell(topic).publish({ line: "hello" });
        await ask(reader).lines({ count: 1 });
      });
    },
    local: "done",
    node: "done",
    client: "MessageRefusedError, not-delivered",
  },
];
