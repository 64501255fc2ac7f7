import { assertEquals, assertRejects } from "@std/assert";
import { serveChannel, SharedMemoryChannel } from "../../../../src/store/sqlite/shared_memory_channel.ts";
import { SqliteError, SqliteThread } from "../../../../src/store/sqlite/thread.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";

needs("read", "write");

/** Runs a test with a thread whose statements insert, delete and read a row. */
function withThread(test: (thread: SqliteThread) => Promise<void>): Promise<void> {
  return inFolder(async (folder) => {
    const thread = SqliteThread.start();
    try {
      await thread.open({ path: `${folder}/store.db`, isReader: false });
      await thread.ask("run", ["pragma journal_mode = wal", "create table t(n integer primary key, text text)"]);
      const statements = ["insert into t values(?, ?)", "delete from t where n = ?", "select text from t where n = ?"];
      await thread.ask("prepare", { settings: ["pragma synchronous = off"], statements });
      await test(thread);
    } finally {
      await thread.close(undefined);
    }
  });
}

const insert = (n: number, text = "") => [0, 2, n, text].join("\0");

Deno.test("rapid commits to the SQLite thread keep their text, whether or not it fits into shared memory", () =>
  withThread(async (thread) => {
    const kinds = ["", "é€😀", "x".repeat(131_000), "€".repeat(50_000), "x".repeat(200_000)];
    const texts = [...kinds, ...kinds, ...kinds];
    for (const [n, text] of texts.entries()) assertEquals(await thread.ask("write", insert(n, text)), undefined);
    assertEquals((await thread.ask("query", "select text from t")).split("\0").slice(0, -1), texts);
  }));

Deno.test("reads from the SQLite thread return their result or error, whether or not it fits into shared memory", () =>
  withThread(async (thread) => {
    const read = (statement: number, n: number) => thread.ask("read", JSON.stringify([[[statement, 0, n]]]));
    const texts = ["", "\ufeffé€😀", "\x01".repeat(8_180), "\x01".repeat(30_000), "x".repeat(200_000), "x"];
    for (const [n, text] of texts.entries()) {
      assertEquals(await read(2, n), [[""]]);
      await thread.ask("write", insert(n, text));
      assertEquals(await read(2, n), [[`${text}\0`]]);
      await assertRejects(() => read(0, n), SqliteError);
    }
  }));

Deno.test("the SQLite thread reports a failed or rolled-back commit among rapid ones, and stores the next", () =>
  withThread(async (thread) => {
    for (let n = 0; n < 100; n += 2) {
      await thread.ask("write", insert(n));
      await assertRejects(() => thread.ask("write", insert(n)), SqliteError, "UNIQUE");
      await thread.ask("write", insert(n + 1));
      assertEquals(await thread.ask("write", [insert(-1), "1!", 1, -2].join("\0")), { stoppedAt: 1 });
    }
    assertEquals(await thread.ask("query", "select count(*) from t"), "100\0");
  }));

Deno.test("the SQLite thread runs commits and queries in order, whether sent by shared memory or by message", () =>
  withThread(async (thread) => {
    for (let n = 0; n < 900; n += 3) {
      await thread.ask("write", insert(n));
      const answers: string[] = [];
      await Promise.all([
        thread.ask("write", insert(n + 1)).then(() => answers.push("first")),
        thread.ask("query", "select max(n) from t").then((max) => answers.push(max)),
        thread.ask("write", insert(n + 2)).then(() => answers.push("second")),
      ]);
      assertEquals(answers, ["first", `${n + 1}\0`, "second"]);
    }
  }));

Deno.test("SharedMemoryChannel accepts a commit only while the thread is waiting for one", () => {
  const slot = new SharedMemoryChannel(() => {});
  assertEquals(slot.offer(1, "write", "early"), false);
  slot.interrupt(1);
  serveChannel(slot.memory, 1, { perform() {}, reply() {}, fail() {} });
  assertEquals(slot.offer(2, "write", "late"), false);
  slot.close();
});
