// The budget of bursts. Each case needs a process with a small heap.

import { assertEquals } from "@std/assert";
import { heavyTest, sampleOf } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";

needs("run");

async function runInSmallHeap(command: "run" | "eval", ...rest: string[]): Promise<unknown> {
  const args = [command, "--quiet", "--v8-flags=--max-old-space-size=160", ...rest];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  return success ? JSON.parse(new TextDecoder().decode(stdout)) : "a crash";
}

heavyTest("a small heap survives floods, bursts and cycles, and each tell is handled or refused", async () => {
  const program = new URL("./small_heap_program.ts", import.meta.url).href;
  for (let seed = 1; seed <= sampleOf(5); seed++) {
    const outcome = await runInSmallHeap("run", program, `${seed}`);
    assertEquals(outcome, { withoutResult: 0, lost: 0, hasRefused: true }, `seed ${seed}`);
  }
});

heavyTest(
  "bursts count only their own buffers, and get their budget anew in a heap that has filled meanwhile",
  async () => {
    const outcome = await runInSmallHeap(
      "eval",
      `import { BurstAllowance } from "${new URL("../../../../src/base/waiting/burst.ts", import.meta.url)}";
    const clock = { now: () => 0, yield: () => new Promise(() => {}) };
    const [first, second] = [new BurstAllowance(clock), new BurstAllowance(clock)];
    first.admits(2);
    globalThis.buffer = new Uint8Array(100e6);
    const besideOtherBuffer = first.admits(3, 40e6);
    const besideBuffer = second.admits(2, 40e6);
    first.fellTo(1.5, 1e6);
    second.fellTo(0);
    const afterFall = second.admits(2, 40e6);
    first.fellTo(0);
    second.fellTo(0);
    globalThis.cache = Array.from({ length: 90 }, () => Array(125_000).fill(0.5));
    console.log(JSON.stringify({ besideOtherBuffer, besideBuffer, afterFall, later: second.admits(2) }));`,
    );
    assertEquals(outcome, { besideOtherBuffer: true, besideBuffer: false, afterFall: true, later: true });
  },
);

heavyTest("a burst to a mailbox counts the buffers that it holds, and neither shared ones nor garbage", async () => {
  const outcome = await runInSmallHeap(
    "eval",
    `import { ActorSystem, MethodActor, setLogger, tell } from "${new URL("../../../../mod.ts", import.meta.url)}";
    class Sink extends MethodActor {
      put() {}
    }
    setLogger(() => {});
    const sink = new ActorSystem().spawn(() => new Sink());
    const isWhole = async (field) => {
      const results = await Promise.all(Array.from({ length: 20_000 }, () => tell(sink).put({ field: field() })));
      return !results.includes("full");
    };
    const [text, bytes] = ["x".repeat(20_000), new Uint8Array(20_000)];
    const own = await isWhole(() => new Uint8Array(10_000));
    const shared = await isWhole(() => bytes);
    const garbage = await isWhole(() => new TextEncoder().encode(text).length);
    console.log(JSON.stringify({ own, shared, garbage }));`,
  );
  assertEquals(outcome, { own: false, shared: true, garbage: true });
});

heavyTest("the frames for a stuck server use up the budget of bursts", async () => {
  const outcome = await runInSmallHeap(
    "eval",
    `import { ActorSystem, MethodActor, setLogger, tell } from "${new URL("../../../../mod.ts", import.meta.url)}";
    import * as remote from "${new URL("../../../../remote/mod.ts", import.meta.url)}";
    import { ManualClock } from "${new URL("../../../../src/testing/manual_clock.ts", import.meta.url)}";
    class Sink extends MethodActor {
      put() { return new Promise(() => {}); }
    }
    setLogger(() => {});
    const options = { clock: new ManualClock(), transport: new remote.MemoryNetwork() };
    const Putting = remote.protocol(Sink, ["put"]);
    const server = await remote.RemoteServer.bind("server:1", options);
    server.register("sink", new ActorSystem({ clock: options.clock }).spawn(() => new Sink()), Putting);
    const sink = (await remote.RemoteClient.connect("server:1", options)).remoteAddr("sink", Putting);
    const bytes = new Uint8Array(100_000);
    let refused = 0;
    for (let n = 0; n < 1_500; n++) tell(sink).put({ bytes }).then((result) => result === "full" && refused++);
    await options.clock.settle();
    console.log(JSON.stringify({ isSomeRefused: refused > 0, isBurstAdmitted: refused < 1_000 }));
    Deno.exit(0);`,
  );
  assertEquals(outcome, { isSomeRefused: true, isBurstAdmitted: true });
});

heavyTest("a cache that grows beside a stuck queue leaves later bursts their budget", async () => {
  const outcome = await runInSmallHeap(
    "eval",
    `import { ActorSystem, MethodActor, tell } from "${new URL("../../../../mod.ts", import.meta.url)}";
    import { ManualClock } from "${new URL("../../../../src/testing/manual_clock.ts", import.meta.url)}";
    class Sink extends MethodActor {
      put() {}
      hang() { return new Promise(() => {}); }
    }
    const clock = new ManualClock();
    const system = new ActorSystem({ clock });
    const [stuck, healthy] = [system.spawn(() => new Sink()), system.spawn(() => new Sink())];
    const burst = (to, length) => Promise.all(Array.from({ length }, () => tell(to).put()));
    tell(stuck).hang();
    burst(stuck, 11_000);
    await clock.advance(2_000);
    globalThis.cache = Array.from({ length: 80 }, () => Array(125_000).fill(0.5));
    console.log(JSON.stringify([...new Set(await burst(healthy, 15_000))]));
    Deno.exit(0);`,
  );
  assertEquals(outcome, ["sent"]);
});

for (const row of ["new Array(5_000).fill(0.5)", "{ parts: [new Uint8Array(40_000)] }"]) {
  heavyTest(`rows of ${row} overflow a stalled handler's mailbox only until the heap is nearly full`, async () => {
    const outcome = await runInSmallHeap(
      "eval",
      `import { ActorSystem, MethodActor, setLogger, tell } from "${new URL("../../../../mod.ts", import.meta.url)}";
      import { ManualClock } from "${new URL("../../../../src/testing/manual_clock.ts", import.meta.url)}";
      setLogger(() => {});
      let sent = 0;
      let stored = 0;
      const database = Promise.withResolvers();
      class Writer extends MethodActor {
        async flush() {
          await tell(feed).read();
          await database.promise;
        }
        add() {
          stored++;
        }
      }
      class Feed extends MethodActor {
        async read() {
          for (; sent < 10_000; sent++) await tell(writer).add({ row: ${row} });
        }
      }
      const clock = new ManualClock();
      const system = new ActorSystem({ clock });
      const writer = system.spawn(() => new Writer());
      const feed = system.spawn(() => new Feed());
      await tell(writer).flush();
      await clock.advance(60_000);
      const waitingMb = sent * 0.04;
      database.resolve();
      await clock.advance(60_000);
      console.log(JSON.stringify({ isBounded: waitingMb > 80 && waitingMb < 160, stored }));`,
    );
    assertEquals(outcome, { isBounded: true, stored: 10_000 });
  });
}
