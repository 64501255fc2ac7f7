// Slow thread tests, which need 2 GB: `deno task test:slow threads`. They run with type checks, which Deno repeats in
// each thread with the types of a worker.

import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { MessageError, SupervisorStrategy } from "../../../mod.ts";
import { Threads } from "../../../cluster/threads/mod.ts";
import { ask, Clerks, FLAG, Flags, JobProtocol } from "./clerks.ts";

Deno.test("64 threads start, know each other and shut down, however few the cores", async () => {
  const data = new Flags();
  await using threads = await Threads.start(Clerks, { count: 64, data, startTimeout: 600_000 });
  for (let n = 1; n <= 64; n++) {
    const other = `thread-${n % 64 + 1}`;
    assertEquals((await ask(threads, `thread-${n}`, "names") as string[]).length, 128);
    assertEquals(await ask(threads, `thread-${n}`, "call", other), other);
  }
  await threads.shutdown({ timeout: 60_000 });
  assertEquals(data.flags[FLAG.stopped], 64);
});

Deno.test("a thread blocked for longer than the failure detector's timeouts stays up and answers afterwards", async () => {
  const data = new Flags();
  await using threads = await Threads.start(Clerks, { count: 2, data });
  const blocked = ask(threads, "thread-1", "block");
  await data.blocked(1);
  const overNewConnection = ask(threads, "thread-2", "call", "thread-1");
  await delay(30_000);
  const statuses = threads.node.members.map(({ status }) => status);
  data.release();
  assertEquals([statuses, await blocked, await overNewConnection], [["up", "up", "up"], undefined, "thread-1"]);
});

for (const sharedMemory of [true, false]) {
  Deno.test(`through 30 kills under load each ask gets its own reply or an error; sharedMemory: ${sharedMemory}`, async () => {
    const strategy = SupervisorStrategy.restart(Infinity, Infinity);
    await using threads = await Threads.start(Clerks, { count: 3, data: {}, strategy, sharedMemory });
    const clerks = threads.client.pool("clerks", JobProtocol, { routing: "least-busy" });
    let kills = 0;
    const callers = Array.from({ length: 8 }, async (_, caller) => {
      for (let n = 0; kills < 30; n++) {
        const text = `${caller} ${n} `.repeat(n % 50 === 0 ? 20_000 : 1);
        const reply = await clerks.send({ type: "job", name: "echo", text }).catch((error) => error);
        assert(reply === text || (reply instanceof MessageError && reply.name === "ConnectionLostError"), `${reply}`);
        if (n % 10 === 0) await delay(10);
      }
    });
    const events = threads.events.getReader();
    for (; kills < 30; kills++) {
      const [victim, other] = [`thread-${kills % 3 + 1}`, `thread-${(kills + 1) % 3 + 1}`];
      threads.terminate(victim);
      assertEquals([(await events.read()).value?.kind, (await events.read()).value?.kind], ["failed", "restarted"]);
      assertEquals(
        [await ask(threads, other, "call", victim), await ask(threads, victim, "call", other)],
        [victim, other],
      );
    }
    await Promise.all(callers);
  });
}
