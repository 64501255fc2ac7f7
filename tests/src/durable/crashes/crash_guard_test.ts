// Projections and index builds that kill their process, and innocent ones whose process is killed. In virtual time.

import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask } from "../../../../mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { hostUploads, projectSizes, Uploads } from "./fixtures/uploads.ts";

/** What a program can do to its process. */
interface Life {
  readonly entities: Entities;
  readonly sleep: (ms: number) => Promise<void>;
  /** Crashes the process. The caller's code runs on, but can store nothing. */
  readonly die: () => void;
  readonly isDead: () => boolean;
}

/** One process at a time. With `shards`, the process is a replica. */
class Service extends Simulation implements Disposable {
  entities!: Entities;
  crashes = 0;
  /** The commits and reads of crash notes. */
  noteCalls = 0;
  /** Whether the store answers no loads in the second scan of the keys, which all shards but the first share. */
  hangsAtLoads = false;
  readonly #log = recordLog();
  readonly #store: MemoryStore;
  readonly #isReplica: boolean;
  #node: ClusterNode | undefined;
  #die = () => {};

  constructor(shards?: number) {
    super({ seed: 1 });
    this.#isReplica = shards !== undefined;
    this.#store = new MemoryStore({ shards: shards ?? 1 });
  }

  /** Returns a stopped service that has stored one upload of each size from 1 to `count`. */
  static async with(count: number, shards?: number): Promise<Service> {
    const service = new Service(shards);
    await service.launch(({ entities }) => hostUploads(entities));
    for (let size = 1; size <= count; size++) await service.upload(size);
    await service.stop();
    return service;
  }

  get suspectLines(): string[] {
    return this.#log.records.filter(({ code }) => code === "crash-suspect").map(({ message }) => message);
  }

  upload(size: number): Promise<void> {
    return this.run(ask(this.entities.at(Uploads, `file-${size}`)).upload({ size }));
  }

  async launch(program: (life: Life) => unknown): Promise<void> {
    await this.advance(1_000);
    await this.start("app", async (process) => {
      let isDead = false;
      let scans = 0;
      const die = () => {
        if (isDead) return;
        isDead = true;
        this.crashes++;
        this.crash("app");
      };
      this.#die = die;
      this.#node = this.#isReplica ? new ClusterNode("app", process.addr, process) : undefined;
      await this.#node?.join(["app:7000"]);
      const store = interceptedStore(process.reach(this.#store), {
        commit: (commit, { actors }) => {
          if (actors.keys().some((id) => id.startsWith("cinema.shard/"))) this.noteCalls++;
          return isDead ? new Promise(() => {}) : commit();
        },
        call: (call, method) => {
          if (method === "answered") this.noteCalls++;
          if (method === "keys") scans++;
          const hangs = isDead || (this.hangsAtLoads && scans > 1 && method === "load");
          return hangs ? new Promise(() => {}) : call();
        },
      });
      this.entities = await Entities.open(new ActorSystem(process), { store, node: this.#node });
      const sleep = (ms: number) => new Promise<void>((resolve) => process.clock.schedule(ms, resolve));
      program({ entities: this.entities, sleep, die, isDead: () => isDead });
    });
  }

  async stop(): Promise<void> {
    await this.run(this.entities.close().then(() => this.#node?.leave()));
    this.crash("app");
  }

  kill(): void {
    this.#die();
  }

  /** Restarts a program after each crash, until the service has crashed `crashes` times. */
  async crashLoop(program: (life: Life) => unknown, crashes: number): Promise<void> {
    while (this.crashes < crashes) {
      await this.launch(program);
      await this.until(() => this.running.length === 0, 600_000);
    }
  }

  [Symbol.dispose](): void {
    this.#log[Symbol.dispose]();
  }
}

function projecting(into: (sizes: number[], life: Life) => unknown): (life: Life) => void {
  return (life) => {
    hostUploads(life.entities);
    projectSizes(life.entities, (sizes) => into(sizes, life));
  };
}

/** A projection whose process is killed from outside during its first batch. */
const killedInFirstBatch = projecting((_, { sleep, die }) => sleep(1_000).then(die));

for (const shards of [undefined, 4]) {
  const where = shards === undefined ? "in one process" : "on a replica";

  test(`a projection that kills its process ${where} is postponed, names its event, and loses none`, async () => {
    using service = await Service.with(10, shards);
    const delivered = new Set<number>();
    const release = (isFixed: boolean) =>
      projecting((sizes, { die, isDead }) => {
        if (sizes.includes(7) && !isFixed) die();
        if (!isDead()) sizes.forEach((size) => delivered.add(size));
      });
    await service.crashLoop(release(false), 3);
    assertEquals(service.suspectLines, []);
    await service.crashLoop(release(false), 5);
    assertStringIncludes(service.suspectLines[0]!, 'The projection "sizes" has made no progress in 3 crashes');
    assertStringIncludes(service.suspectLines.at(-1)!, '("uploaded" of /upload/file-7)');

    await service.launch(release(true));
    const waitedMs = await service.until(() => delivered.size === 10, 70_000);
    assertLess(30_000, waitedMs);
  });

  test(`an index build that kills its process ${where} is postponed, names its actor, and ends after a fix`, async () => {
    using service = await Service.with(10, shards);
    const program = ({ entities, die }: Life) => hostUploads(entities, (size) => size === 7 && die());
    // A start counts only if it stores no entry of another actor.
    while (service.suspectLines.length === 0 && service.crashes < 13) {
      await service.crashLoop(program, service.crashes + 1);
    }
    await service.crashLoop(program, service.crashes + 1);
    assertStringIncludes(service.suspectLines[0]!, 'The index build of "upload" has made no progress in 3 crashes');
    assertStringIncludes(service.suspectLines.at(-1)!, "resumes with /upload/file-7.");

    await service.launch(({ entities }) => hostUploads(entities, () => {}));
    await service.advance(300_000);
    assertEquals(await service.run(service.entities.count(Uploads, { index: "bySize" })), 10);
  });
}

test("an index build that was interrupted by three kills logs one line for all its shards", async () => {
  using service = await Service.with(40, 16);
  service.hangsAtLoads = true;
  await service.crashLoop(({ entities, sleep, die }) => {
    hostUploads(entities, () => {});
    sleep(5_000).then(die);
  }, 3);
  service.hangsAtLoads = false;
  await service.launch(({ entities }) => hostUploads(entities, () => {}));
  await service.advance(20_000);
  assertEquals(await service.run(service.entities.count(Uploads, { index: "bySize" })), 40);
  assertEquals(service.suspectLines.length, 1);
});

test("the log names at most five items of a suspect in a minute", async () => {
  using service = await Service.with(40, 16);
  // Each process lives until the waits of all shards have ended.
  await service.crashLoop(projecting((_, { sleep, die }) => sleep(5_000).then(die)), 4);
  const before = service.suspectLines.length;
  let calls = 0;
  await service.launch(projecting(() => calls++));
  await service.until(() => calls === 40);
  const lines = service.suspectLines.slice(before);
  assertEquals(lines.length, 6);
  assertStringIncludes(lines.at(-1)!, "further ones run without being logged");
});

test("an innocent projection with a slow consumer returns to batches after 10 s, and reports no failure", async () => {
  using service = await Service.with(30);
  await service.crashLoop(killedInFirstBatch, 3);
  const batches: number[] = [];
  await service.launch(({ entities, sleep }) => {
    hostUploads(entities);
    projectSizes(entities, (sizes) => sleep(3_000).then(() => batches.push(sizes.length)));
  });
  await service.advance(30_000);
  assertEquals({ batches, lines: service.suspectLines.length }, { batches: [1, 1, 1, 1, 26], lines: 1 });
});

test("orderly closes, errors, and kills after 10 s make no projection a suspect", async () => {
  using service = await Service.with(3);
  const hanging = projecting(() => new Promise(() => {}));
  const failing = projecting(() => Promise.reject(new Error("The search engine is down")));
  const lives = [
    { program: hanging, lifeMs: 500, end: () => service.stop() },
    { program: failing, lifeMs: 500, end: () => service.kill() },
    { program: hanging, lifeMs: 11_000, end: () => service.kill() },
  ];
  for (const { program, lifeMs, end } of lives) {
    for (let starts = 0; starts < 4; starts++) {
      await service.launch(program);
      await service.advance(lifeMs);
      await end();
    }
  }
  assertEquals(service.suspectLines, []);
});

test("orderly closes during a scan make no index build a suspect", async () => {
  using service = await Service.with(40, 16);
  service.hangsAtLoads = true;
  for (let starts = 0; starts < 5; starts++) {
    await service.launch(({ entities }) => hostUploads(entities, () => {}));
    await service.advance(3_000);
    await service.stop();
  }
  assertEquals(service.suspectLines, []);
});

test("close() ends the wait of a suspect projection or index build, which then runs no code", async () => {
  const indexing = ({ entities, die }: Life) => hostUploads(entities, die);
  for (const program of [projecting((_, { die }) => die()), indexing]) {
    using service = await Service.with(3);
    await service.crashLoop(program, 5);
    await service.launch(program);
    await service.advance(1_000);
    await service.run(service.entities.close(), 1_000);
    await service.advance(100_000);
    assertEquals(service.crashes, 5);
  }
});

test("a projection reads and writes its note only for a backlog at its start, and emits no commit for that", async () => {
  using service = await Service.with(3);
  async function noteCallsOf(program: (life: Life) => void) {
    service.noteCalls = 0;
    let commits = 0;
    await service.launch((life) => {
      life.entities.events.pipeTo(
        new WritableStream({ write: ({ kind }) => void (kind === "committed" && commits++) }),
      );
      program(life);
    });
    await service.advance(1_000);
    const atStart = commits;
    await service.upload(4);
    await service.advance(1_000);
    await service.stop();
    return { calls: service.noteCalls, commitsAtStart: atStart };
  }
  const { calls } = await noteCallsOf(({ entities }) => hostUploads(entities));
  assertEquals(await noteCallsOf(projecting(() => {})), { calls: calls + 3, commitsAtStart: 0 });
  assertEquals(await noteCallsOf(projecting(() => {})), { calls, commitsAtStart: 0 });
});
