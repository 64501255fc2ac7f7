import { assertEquals } from "@std/assert";
import { ReadBatcher } from "../../../../src/store/sqlite/reads.ts";
import type { ThreadQuery } from "../../../../src/store/sqlite/requests.ts";
import { SqliteThread } from "../../../../src/store/sqlite/thread.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";

needs("read", "write");

/** Asks for some queries at once, and says how each went. A thread answers two at a time, and fails for query 3. */
async function askAll(numbers: readonly number[]): Promise<{ answers: string[]; asked: number[][] }> {
  const asked: number[][] = [];
  const thread = {
    ask(_: string, json: string): Promise<string[][]> {
      const groups: ThreadQuery[][] = JSON.parse(json);
      const numbers = groups.map(([query]) => query![0]);
      asked.push(numbers);
      if (numbers[0] === 3) return Promise.reject(new Error("damaged"));
      const end = numbers.indexOf(3);
      return Promise.resolve(numbers.slice(0, end === -1 ? 2 : Math.min(2, end)).map((number) => [`row ${number}`]));
    },
  };
  const reads = new ReadBatcher(thread as unknown as SqliteThread);
  const answers = numbers.map((number) => reads.ask([[number, 0]]).then(([text]) => text!, (error) => error.message));
  return { answers: await Promise.all(answers), asked };
}

Deno.test("Concurrent SQLite reads are batched, and those that do not fit into one response are requested again", async () => {
  assertEquals(await askAll([0, 1, 2]), { answers: ["row 0", "row 1", "row 2"], asked: [[0, 1, 2], [2]] });
});

Deno.test("A failing read does not fail the other reads of its batch", async () => {
  const { answers, asked } = await askAll([2, 3, 4]);
  assertEquals(answers, ["row 2", "damaged", "row 4"]);
  assertEquals(asked, [[2, 3, 4], [3, 4], [4]]);
});

Deno.test("A SQLite reader closes without an error if its exit notification arrives before its last reply", () =>
  inFolder(async (folder) => {
    const thread = SqliteThread.start();
    const { MessageChannel: original } = globalThis;
    const channel = new MessageChannel();
    try {
      const path = `${folder}/store.db`;
      await thread.open({ path, isReader: false });
      globalThis.MessageChannel = class {
        port1 = channel.port1;
        port2 = channel.port2;
      };
      const reader = thread.startOther();
      globalThis.MessageChannel = original;
      await reader.open({ path, isReader: true });
      channel.port1.onmessage = () => {};
      await reader.close(new Error("closed"));
    } finally {
      globalThis.MessageChannel = original;
      await thread.close(undefined);
    }
  }));
