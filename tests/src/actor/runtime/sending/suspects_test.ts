// Handlers that stand still while tells wait for their mailbox: which tells overflow, and which hangs are logged.

import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import { ask, LateReply, replyStream, tell } from "@cinema/cinema";
import { test } from "../../../../support/pure.ts";
import { hang } from "../../../../support/scripted.ts";
import { type Job, Reporter, type ReporterAddr, run, runAndAwait, StandstillStage } from "./standstill_stage.ts";

const REPORTS = 1_000;
const CAPACITY = 256;

/** Ways in which a handler awaits `work`, which another actor does. */
const WAITS: Record<string, (stage: StandstillStage, work: () => Promise<void>) => Job> = {
  "a promise of its worker": (stage, work) => {
    const worker = stage.add();
    return () => runAndAwait(worker, work);
  },
  "a replyStream": (stage, work) => {
    const worker = stage.add();
    const open: Job = (ctx) =>
      replyStream(ctx, async function* () {
        yield await work();
      });
    return async () => Array.fromAsync(await ask(worker).run({ job: open }) as ReadableStream);
  },
  "a LateReply that a third actor's work resolves": (stage, work) => {
    const desk = stage.add();
    const worker = stage.add();
    const delegate = () => {
      const reply = new LateReply();
      run(worker, () => work().then(() => reply.resolve()));
      return reply;
    };
    return () => ask(desk).run({ job: delegate });
  },
  "the started hook of a child that it has spawned": (_, work) => (ctx) =>
    new Promise((resolve) => ctx.spawnChild(() => new Reporter(() => work().then(resolve)))),
  "a worker that it has reached only by trySend()": (stage, work) => {
    const worker = stage.add();
    return () => new Promise((resolve) => worker.trySend({ type: "run", job: () => work().then(resolve) }));
  },
  "a worker behind an actor that has ended": (stage, work) => {
    const relay = stage.add();
    const worker = stage.add();
    return () =>
      new Promise((resolve) =>
        run(relay, (ctx) => {
          run(worker, () => work().then(resolve));
          ctx.stop();
        })
      );
  },
};

for (const [name, waitFor] of Object.entries(WAITS)) {
  test(`a handler that awaits ${name} ends although that work fills its mailbox`, async () => {
    await using stage = new StandstillStage();
    const boss = stage.add();
    const job = waitFor(stage, () => stage.report(boss, REPORTS));
    let hasEnded = false;
    run(boss, async (ctx) => {
      await job(ctx);
      hasEnded = true;
    });
    await stage.clock.advance(999);
    assertEquals(stage.sent, CAPACITY);
    await stage.clock.advance(3_001);
    assertEquals({ hasEnded, sent: stage.sent, hangs: stage.hangs }, { hasEnded: true, sent: REPORTS, hangs: [] });
  });
}

test("the callback of an attached stream ends although the worker that it awaits fills its mailbox", async () => {
  await using stage = new StandstillStage();
  const boss = stage.add();
  const worker = stage.add();
  const item = async () => void await runAndAwait(worker, () => stage.report(boss, REPORTS));
  run(boss, (ctx) => void ctx.addStream(ReadableStream.from([1]), { item }));
  await stage.clock.advance(4_000);
  assertEquals(stage.sent, REPORTS);
});

test("a backlog of handlers that each await a tell to their own full mailbox stands still only once", async () => {
  await using stage = new StandstillStage();
  const shop = stage.add();
  const packer = stage.add();
  for (let n = 0; n < 300; n++) run(shop, () => runAndAwait(packer, () => stage.report(shop, 2)));
  await stage.clock.advance(2_000);
  assertEquals(stage.sent, 600);
});

for (const pauseMs of [3_000, 60_000]) {
  test(`a tell that has waited for ${pauseMs} ms is released once the handler reaches its sender`, async () => {
    await using stage = new StandstillStage();
    const boss = stage.add({ capacity: 1 });
    const worker = stage.add();
    let hasEnded = false;
    run(worker, () => stage.wait(1).then(() => stage.report(boss, 3)));
    run(boss, async () => {
      await stage.wait(pauseMs);
      await runAndAwait(worker, () => {});
      hasEnded = true;
    });
    await stage.clock.advance(pauseMs + 1_001);
    assertEquals({ hasEnded, hangs: stage.hangs }, { hasEnded: true, hangs: [] });
  });
}

test("a sender that the handler has not reached keeps waiting while its worker's tells overflow", async () => {
  await using stage = new StandstillStage();
  const boss = stage.add();
  const worker = stage.add();
  const importer = stage.add();
  // An earlier handler's contact does not count.
  await ask(boss).run({ job: () => run(importer, () => {}) });
  run(boss, () => runAndAwait(worker, () => stage.report(boss, 300)).then(() => stage.wait(120_000)));
  await stage.clock.advance(1_500);
  run(importer, () => stage.report(boss, REPORTS));
  await stage.clock.advance(110_000);
  assertEquals(stage.sent, 300);
});

test("a feed that the actor has never reached is held back quietly in an outage", async () => {
  await using stage = new StandstillStage();
  const writer = stage.add();
  const metrics = stage.add();
  run(writer, () => tell(metrics).report().then(() => stage.wait(120_000)));
  run(stage.add(), () => stage.report(writer, REPORTS));
  await stage.clock.advance(110_000);
  assertEquals({ sent: stage.sent, hangs: stage.hangs }, { sent: CAPACITY, hangs: [] });
});

test("an importer is held back quietly in an outage, although the handler of its row has told it", async () => {
  await using stage = new StandstillStage();
  const writer = stage.add();
  const importer = stage.add();
  run(importer, async () => {
    await run(writer, () => tell(importer).report().then(() => stage.wait(120_000)));
    await stage.report(writer, REPORTS, "run");
  });
  await stage.clock.advance(110_000);
  assertEquals({ sent: stage.sent, hangs: stage.hangs }, { sent: CAPACITY, hangs: [] });
  await stage.clock.advance(10_000);
  assertEquals(stage.sent, REPORTS);
});

test("a handler that is older than the receiver's gets only eight tells released", async () => {
  await using stage = new StandstillStage();
  const writer = stage.add();
  const importer = stage.add();
  run(importer, async () => {
    await run(writer, () => tell(importer).report().then(() => stage.wait(20_000)));
    await stage.report(writer, REPORTS);
  });
  await stage.clock.advance(19_000);
  assertEquals(stage.sent, CAPACITY + 8);
});

test("a replyStream that tells its own actor keeps its backpressure during a slow handler", async () => {
  await using stage = new StandstillStage();
  const actor = stage.add();
  const open: Job = (ctx) =>
    replyStream(ctx, async function* () {
      await stage.wait(1);
      yield await stage.report(actor, REPORTS);
    });
  const read = Array.fromAsync(await ask(actor).run({ job: open }) as ReadableStream);
  run(actor, () => stage.wait(20_000));
  await stage.clock.advance(19_000);
  assertEquals(stage.sent, CAPACITY);
  await stage.clock.advance(1_000);
  await read;
});

interface Hang {
  readonly boss: ReporterAddr;
  readonly sender: ReporterAddr;
}

/** The shapes that hang, and after how many seconds they are logged. */
const HANGS: Record<string, { seconds: number; start(stage: StandstillStage): Hang | Promise<Hang> }> = {
  "a worker that exceeds the ceiling": {
    seconds: 30,
    start(stage) {
      const boss = stage.add({ maxWaiting: 100 });
      const sender = stage.add();
      run(boss, () => runAndAwait(sender, () => stage.report(boss, REPORTS)));
      return { boss, sender };
    },
  },
  "a started hook that awaits its worker": {
    seconds: 30,
    start(stage) {
      const sender = stage.add();
      const boss: ReporterAddr = stage.add({}, () => runAndAwait(sender, () => stage.report(boss, REPORTS)));
      return { boss, sender };
    },
  },
  "a worker that tells the handler's own type": {
    seconds: 30,
    start(stage) {
      const boss = stage.add();
      const sender = stage.add();
      run(boss, () => runAndAwait(sender, () => stage.report(boss, REPORTS, "run")));
      return { boss, sender };
    },
  },
  "a worker whose earlier job has many tells left": {
    seconds: 30,
    start(stage) {
      const sender = stage.add();
      const boss = stage.add();
      run(sender, () => stage.wait(1).then(() => stage.report(boss, REPORTS)));
      run(boss, () => runAndAwait(sender, () => {}));
      return { boss, sender };
    },
  },
  "a job that one handler sends and a later one awaits": {
    seconds: 30,
    start(stage) {
      const sender = stage.add();
      const boss = stage.add();
      let job: Promise<unknown>;
      run(boss, () => void (job = runAndAwait(sender, () => stage.wait(2).then(() => stage.report(boss, REPORTS)))));
      stage.wait(1).then(() => run(boss, () => job));
      return { boss, sender };
    },
  },
  "a drain of a child's earlier work, which passes through a third actor": {
    seconds: 5,
    async start(stage) {
      const boss = stage.add();
      const sender = stage.add();
      const importRows = async () => {
        for (let n = 0; n < REPORTS; n++) await run(sender, () => stage.report(boss, 1));
      };
      const parent = stage.add({}, (ctx) => void run(ctx.spawnChild(() => new Reporter()), importRows));
      await run(boss, () => stage.wait(1).then(() => stage.system.stop(parent, { drain: true })));
      return { boss, sender };
    },
  },
};

for (const [name, { seconds, start }] of Object.entries(HANGS)) {
  test(`${name} is logged once, with both actors and the remedy`, async () => {
    await using stage = new StandstillStage();
    const { boss, sender } = await start(stage);
    const logged = () => stage.hangs.filter((text) => text.includes(`mailbox of ${boss.id},`));
    await stage.clock.advance(seconds * 1_000 - 1);
    assertEquals(stage.hangs, []);
    await stage.clock.advance(1_100);
    assertEquals(logged().length, 1);
    for (const part of [`${sender.id} waits`, "ctx.pipeToSelf()"]) assertStringIncludes(logged()[0]!, part);
    await stage.clock.advance(700_000);
    assertEquals(logged().length, 1);
  });
}

test("a suspect at the ceiling keeps waiting, and is not refused", async () => {
  await using stage = new StandstillStage();
  const boss = stage.add({ maxWaiting: 100 });
  const worker = stage.add();
  run(boss, () => run(worker, () => stage.report(boss, REPORTS)).then(() => stage.wait(120_000)));
  await stage.clock.advance(119_000);
  assertEquals(stage.sent, CAPACITY + 100);
  await stage.clock.advance(1_000);
  assertEquals(stage.sent, REPORTS);
});

test("the checks of a handler that never ends let a ManualClock become idle", async () => {
  await using stage = new StandstillStage();
  const boss = stage.add();
  run(boss, hang);
  run(stage.add(), () => stage.report(boss, REPORTS));
  await stage.clock.runUntilIdle();
  assertLess(stage.clock.now(), 32_000);
});

test("a standstill is found although an earlier check was dropped when no sender waited", async () => {
  await using stage = new StandstillStage();
  const boss = stage.add();
  const worker = stage.add();
  run(boss, () => stage.wait(100));
  run(worker, () => stage.report(boss, 300));
  await stage.clock.advance(10_000);
  run(boss, () => runAndAwait(worker, () => stage.report(boss, 300)));
  await stage.clock.advance(1_000);
  assertEquals(stage.sent, 600);
});
