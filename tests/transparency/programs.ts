/**
 * Programs that observe the same, wherever their actors run.
 * @module
 */

import { ask, pool, Rejection, tell } from "@cinema/cinema";
import { Chat, Cook, Files, Journal, Mirror, News, Report, Topic } from "./actors.ts";
import { drain, errorOf, numerals, outcomeOf, streamOf } from "./observe.ts";
import type { Stage } from "./stage.ts";

/** A small program, and what it returns with local actors. */
export interface Program {
  readonly name: string;
  readonly run: (stage: Stage) => Promise<unknown>;
  readonly local: unknown;
}

const FILE_CHUNKS = [1, 0, 1_023, 65_536, 3, 200_000].map((size) =>
  Uint8Array.from({ length: size }, (_, index) => (size + index) % 251)
);

export const PROGRAMS: readonly Program[] = [
  {
    name: "the manual's Cook returns an Egg, which boils and ends",
    async run({ start }) {
      const egg = await ask(await start(Cook)).order();
      const wasAlive = egg.isAlive;
      await ask(egg).boil({ ms: 10 });
      const { addr, reason } = await egg.closed;
      return {
        wasAlive,
        end: { reason, isEgg: addr === egg, isAlive: egg.isAlive },
        tell: await tell(egg).boil({ ms: 1 }),
        trySend: egg.trySend({ type: "boil", ms: 1 }),
        ask: await outcomeOf(() => ask(egg).boil({ ms: 1 })),
      };
    },
    local: {
      wasAlive: true,
      end: { reason: "stopped", isEgg: true, isAlive: false },
      tell: "closed",
      trySend: "closed",
      ask: "MailboxClosedError, not-delivered",
    },
  },
  {
    name: "an address is the same key of a Map after a detour, and ends with its parent",
    async run({ start }) {
      const cook = ask(await start(Cook));
      const egg = await cook.order();
      const mirror = ask(await start(Mirror, "elsewhere"));
      const orders = await mirror.reflect({ value: new Map([[egg, "soft"]]) }) as Map<unknown, string>;
      const isChild = await cook.owns({ egg });
      await cook.quit();
      const { reason } = await egg.closed;
      return { order: orders.get(egg), isChild, reason, isSameAfterEnd: await mirror.reflect({ value: egg }) === egg };
    },
    local: { order: "soft", isChild: true, reason: "parent", isSameAfterEnd: true },
  },
  {
    name: "a topic counts each subscriber once, and drops one that has failed",
    async run({ start }) {
      const topic = ask(await start(Topic));
      const parent = ask(await start(Journal, "elsewhere"));
      const stays = await parent.child({});
      const fails = await parent.child({});
      const sizes = await Promise.all([stays, fails, stays].map((reader) => topic.subscribe({ reader })));
      await topic.publish({ line: "hello" });
      await tell(fails).add({ line: "poison" });
      const lines = await ask(stays).lines({ count: 2 });
      return { sizes, lines, readers: [...await topic.readers()].map((reader) => reader === stays) };
    },
    local: { sizes: [1, 2, 2], lines: ["hello", "a reader has failed"], readers: [true] },
  },
  {
    name: "a watcher gets all results of a worker before its end",
    async run({ start }) {
      const boss = await ask(await start(Journal)).child({});
      const worker = await ask(await start(Journal, "elsewhere")).child({});
      await ask(boss).follow({ other: worker });
      await tell(worker).bequeath({ heir: boss, lines: numerals(200) });
      return await ask(boss).lines({ count: 201 });
    },
    local: [...numerals(200), "stopped"],
  },
  {
    name: "a watcher that comes after the end learns its reason",
    async run({ start, system }) {
      const other = await ask(await start(Journal)).child({});
      await tell(other).add({ line: "poison" });
      await other.closed;
      const watchers = [ask(system.spawn(() => new Journal())), ask(await start(Journal, "elsewhere"))];
      for (const watcher of watchers) await watcher.follow({ other });
      return await Promise.all(watchers.map((watcher) => watcher.lines({ count: 1 })));
    },
    local: [["failed"], ["failed"]],
  },
  {
    name: "an address survives a Rejection and a restart",
    async run({ start }) {
      const journal = ask(await ask(await start(Journal)).child({ restarts: 1 }));
      await journal.add({ line: "a" });
      const rejection = await errorOf(journal.add({ line: "" }));
      const countAfterRejection = await journal.add({ line: "b" });
      const failure = await errorOf(journal.add({ line: "poison" }));
      return {
        rejection: rejection instanceof Rejection && rejection.message,
        countAfterRejection,
        failure: failure.name,
        countAfterRestart: await journal.add({ line: "c" }),
      };
    },
    local: {
      rejection: "The line is empty",
      countAfterRejection: 2,
      failure: "ActorFailedError",
      countAfterRestart: 1,
    },
  },
  {
    name: "an ask ends with its timeout or its signal, and the actor goes on",
    async run({ start }) {
      const journal = ask(await start(Journal));
      await journal.lines({ count: 0 }); // A new name may take longer to spread than the next ask waits.
      const late = await errorOf(journal.lines({ count: 9 }, { timeout: 20 }));
      const stop = new AbortController();
      const aborted = errorOf(journal.lines({ count: 9 }, { signal: stop.signal }));
      await journal.add({ line: "a" });
      stop.abort(new Error("Enough"));
      return { late: late.name, aborted: `${await aborted}`, lines: await journal.lines({ count: 1 }) };
    },
    local: { late: "AskTimeoutError", aborted: "Error: Enough", lines: ["a"] },
  },
  {
    name: "a pool of addresses takes turns, and skips a member that has ended",
    async run({ start }) {
      const first = await ask(await start(Journal)).child({});
      const second = await ask(await start(Journal, "elsewhere")).child({});
      const both = ask(pool([first, second]));
      for (const line of "abcd") await both.add({ line });
      await ask(first).quit();
      await first.closed;
      for (const line of "ef") await both.add({ line });
      return await ask(second).lines({ count: 0 });
    },
    local: ["b", "d", "e", "f"],
  },
  {
    name: "a busy actor becomes full, then ready, and gets the rest through writable() in order",
    async run({ start }) {
      const journal = await ask(await start(Journal)).child({});
      const gate = new TransformStream<string, string>();
      await tell(journal).pause({ gate: gate.readable });
      const messages = numerals(1_500).map((line) => ({ type: "add" as const, line }));
      const accepted = messages.findIndex((message) => journal.trySend(message) === "full");
      const hasRoomWhenFull = journal.desiredSize! > 0;
      await Promise.all([journal.ready, gate.writable.close()]);
      const hasRoomWhenReady = journal.desiredSize! > 0;
      await streamOf(messages.slice(accepted)).pipeTo(journal.writable());
      return { hasRoomWhenFull, hasRoomWhenReady, lines: await ask(journal).lines({ count: 0 }) };
    },
    local: { hasRoomWhenFull: false, hasRoomWhenReady: true, lines: numerals(1_500) },
  },
  {
    name: "the manual's News reaches two readers, whose streams end with the actor",
    async run({ start }) {
      const news = ask(await start(News));
      const readers = [drain(await news.subscribe()), drain(await news.subscribe())];
      for (const headline of numerals(20)) await news.publish({ headline });
      await news.quit();
      return await Promise.all(readers);
    },
    local: [{ chunks: numerals(20), ending: "end" }, { chunks: numerals(20), ending: "end" }],
  },
  {
    name: "the manual's Report answers with a stream that asks its own actor",
    run: async ({ start }) => await drain(await ask(await start(Report)).download()),
    local: { chunks: ["north\n", "south\n"], ending: "end" },
  },
  {
    name: "a replyStream() ends with its reader, with an error of its work, or with its actor",
    async run({ start }) {
      const chat = ask(await start(Chat));
      for await (const _ of await chat.answer({})) break;
      const afterReader = await chat.released();
      const failed = await drain(await chat.answer({ fails: true }));
      const reader = (await chat.answer({})).getReader();
      await reader.read();
      await chat.quit();
      return { afterReader, failed, tellsOfStop: (await errorOf(reader.read())).message.includes("has stopped") };
    },
    local: {
      afterReader: "AbortError",
      failed: { chunks: ["Hello"], ending: "Rejection: No credit" },
      tellsOfStop: true,
    },
  },
  {
    name: "a file passes through two actors, and keeps its bytes and its chunks",
    async run({ start }) {
      const first = await ask(await start(Files)).copy({ file: streamOf(FILE_CHUNKS) });
      const second = await ask(await start(Files, "elsewhere")).copy({ file: first.copy });
      const { chunks, ending } = await drain(second.copy);
      const isIntact = chunks.every((chunk, index) => chunk.every((byte, at) => byte === FILE_CHUNKS[index]![at]));
      return { sizes: chunks.map(({ length }) => length), isIntact, ending };
    },
    local: { sizes: FILE_CHUNKS.map(({ length }) => length), isIntact: true, ending: "end" },
  },
  {
    name: "a Rejection follows the chunks of a download and of an upload",
    async run({ start }) {
      const files = ask(await start(Files));
      return {
        download: await drain(await files.rows({ ending: "rejection" })),
        upload: await files.collect({ lines: streamOf(["c"], new Rejection("Too large")) }),
      };
    },
    local: {
      download: { chunks: ["a", "b"], ending: "Rejection: Access has expired" },
      upload: { chunks: ["c"], ending: "Rejection: Too large" },
    },
  },
  {
    name: "cancel() reaches an idle source, also by way of another actor",
    async run({ start }) {
      const files = ask(await start(Files));
      const stream = await ask(await start(Mirror, "elsewhere")).reflect({ value: await files.idle() });
      await (stream as ReadableStream).cancel(new Error("Enough"));
      return await files.cancellation();
    },
    local: { isError: true, text: "Enough" },
  },
  {
    name: "an unread stream holds back its source, and no other stream",
    async run({ start }) {
      const files = ask(await start(Files));
      const unread = await files.endless();
      for (let round = 0; round < 5; round++) await drain((await files.copy({ file: streamOf(FILE_CHUNKS) })).copy);
      const isHeldBack = await files.pulledBytes() <= 4 * 65_536;
      await unread.cancel();
      return { isHeldBack };
    },
    local: { isHeldBack: true },
  },
  {
    name: "ctx.addStream() reads a told stream, and cancels another when the actor ends",
    async run({ start }) {
      const journal = await start(Journal);
      const cancelled = Promise.withResolvers<void>();
      await tell(journal).read({ lines: new ReadableStream({ cancel: () => cancelled.resolve() }) });
      await tell(journal).read({ lines: streamOf(numerals(500)) });
      const lines = await ask(journal).lines({ count: 501 });
      await ask(journal).quit();
      await cancelled.promise;
      return lines;
    },
    local: [...numerals(500), "finished"],
  },
  {
    name: "the chunks of a stream may be addresses",
    async run({ start }) {
      const reasons: string[] = [];
      for await (const egg of await ask(await start(Files)).eggs({ count: 2 })) {
        await ask(egg).boil({ ms: 1 });
        reasons.push((await egg.closed).reason);
      }
      return reasons;
    },
    local: ["stopped", "stopped"],
  },
];
