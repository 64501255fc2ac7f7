// Timers and tells that have outlasted several crashes. In virtual time.

import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import { ActorHeldError } from "../../../../src/durable/mod.ts";
import { client, TOKEN } from "../../observer/client.ts";
import { upTo } from "../workers.ts";
import { CrashingService, HOUR_MS, Imports, type Place, Previews, serviceWith } from "./crashing_service.ts";

/** A service in which the file "bad" has killed so many processes that it now waits for minutes. */
async function postponing(place: Place): Promise<CrashingService> {
  const sim = await serviceWith(place, ["bad"]);
  await sim.die(7);
  await sim.advance(0);
  sim.takeLog();
  await sim.restart();
  await sim.advance(1_000);
  return sim;
}

function troubledKeys(sim: CrashingService): string[] {
  return [...sim.entities.troubles()].map(({ key }) => key);
}

function read(sim: CrashingService, key: string): Promise<string[]> {
  return sim.run(sim.entities.at(Previews, key).send({ type: "read" }), 5_000);
}

/** Collects the notes that processes write from now on. */
function recordNotes(sim: CrashingService): string[] {
  const notes: string[] = [];
  sim.recordNotes((note) => notes.push(note));
  return notes;
}

for (const source of ["timer", "tell"] as const) {
  Deno.test(`the wait of a deadly ${source} starts after three counted crashes, and grows to 17 minutes`, async () => {
    using sim = await serviceWith(source, ["bad"]);
    const notes = recordNotes(sim);
    await sim.die(11);
    // The first process is not counted, because the message was not yet overdue when it started.
    for (const [n, periodS] of [0, 0, 0, 0, 4, 16, 64, 256, 1_024, 1_024, 1_024].entries()) {
      const lifeS = sim.livesMs[n]! / 1_000;
      assert(lifeS >= periodS / 2 && lifeS < periodS + 1, `Process ${n} lived for ${lifeS} s`);
    }
    assertEquals(JSON.parse(notes.at(-1)!).opened.length, 7);
    assertMatch(sim.takeLog().at(-1)!, /"render" to \/preview\/bad has outlasted 7 crashes.*It now runs/);
  });

  for (const action of ["retry", "drop"] as const) {
    Deno.test(`${action}() acts immediately on a postponed ${source}, which troubles() and the log name`, async () => {
      using sim = await postponing(source);
      assertMatch(sim.takeLog().join(), /\/preview\/bad .* postponed for \d+ s.* entities\.close/);
      const [trouble] = sim.entities.troubles();
      assertEquals({ key: trouble!.key, source: trouble!.source }, { key: "bad", source });
      sim.isFixed = action === "retry";
      assert(await sim.run(sim.entities.inspect(Previews, "bad")[action](trouble!.id!), 1_000));
      for (const ms of [2_000, HOUR_MS]) {
        await sim.advance(ms);
        assertEquals(
          { rendered: sim.rendered, troubles: troubledKeys(sim) },
          { rendered: action === "retry" ? ["bad"] : [], troubles: [] },
        );
      }
    });
  }

  Deno.test(`a deadly ${source} is postponed even if the note is read more slowly than the messages`, async () => {
    using sim = await postponing(source);
    const slowRead = Promise.withResolvers<void>();
    sim.interceptor = { call: (call, method) => method === "answered" ? slowRead.promise.then(call) : call() };
    await sim.kill(1, 1_000);
    slowRead.resolve();
    await sim.advance(1_000);
    assertEquals(troubledKeys(sim), ["bad"]);
  });

  Deno.test(`the handler of an overdue ${source} waits until the note is committed`, async () => {
    using sim = await serviceWith(source, ["good"]);
    const slowCommit = Promise.withResolvers<void>();
    sim.interceptor = { commit: (commit) => slowCommit.promise.then(commit) };
    await sim.kill(1, 2_000);
    assertEquals(sim.rendered, []);
    slowCommit.resolve();
    assertEquals(await read(sim, "good"), ["good"]);
  });

  Deno.test(`a ${source} that is newer than the crashes is neither postponed nor counted`, async () => {
    using sim = await postponing("timer");
    const notes = recordNotes(sim);
    await sim.kill(1, 100);
    await sim.run(sim.upload(source, "fresh"));
    await sim.advance(1_500);
    assertEquals({ rendered: sim.rendered, notes }, { rendered: ["fresh"], notes: [] });
    await sim.run(sim.upload(source, "overdue"));
    await sim.kill(1, 1_500);
    assertEquals(sim.rendered, ["fresh", "overdue"]);
  });
}

Deno.test("terminate() immediately ends a workflow whose sleep is postponed, without running its code", async () => {
  using sim = await postponing("code after a sleep");
  assertEquals(troubledKeys(sim), ["bad"]);
  sim.takeLog();
  await sim.run(sim.entities.at(Imports, "bad").terminate("It kills its process"), 1_000);
  await sim.advance(1_000);
  assertEquals(troubledKeys(sim), []);
  await sim.advance(HOUR_MS);
  assertEquals({ running: sim.running, log: sim.takeLog() }, { running: ["a"], log: [] });
});

Deno.test("the observer lists a postponed message, and shows its actor without running it", async () => {
  using sim = await postponing("timer");
  const { system } = sim.entities;
  using page = observer(system, { clock: system.clock, token: TOKEN, data: true });
  const { ask } = client(page, (request) => sim.run(request));
  for (const route of ["troubles.json", "actor.json?kind=preview&key=bad"]) {
    assertMatch((await ask(route)).text, /postponed, because it has outlasted 6 crashes/);
  }
});

Deno.test("an actor is held while its timer is postponed, even for an ask at the very start", async () => {
  using sim = await postponing("timer");
  await assertRejects(() => read(sim, "bad"), ActorHeldError, 'overdue timer "render" is postponed');
  await sim.kill(1, 0);
  await assertRejects(() => read(sim, "bad"), ActorHeldError);
  sim.isFixed = true;
  await sim.advance(HOUR_MS);
  assertEquals({ files: await read(sim, "bad"), troubles: troubledKeys(sim) }, { files: ["bad"], troubles: [] });
});

Deno.test("a bad deployment holds no healthy actor whose timer it has interrupted", async () => {
  using sim = await serviceWith("timer", ["good"]);
  await sim.kill(6, 500);
  assertMatch(sim.takeLog().at(-1)!, /postponed/);
  const notes = recordNotes(sim);
  await sim.kill(1, 0);
  assertEquals(await read(sim, "good"), ["good"]);
  await sim.advance(100);
  assertEquals({ troubles: troubledKeys(sim), ...JSON.parse(notes.at(-1)!) }, { troubles: [], opened: [], at: 0 });
});

Deno.test("a crash counts if an ask has ended the first wait of a timer", async () => {
  using sim = await serviceWith("timer", ["bad"]);
  await sim.die(4);
  await sim.restart();
  sim.entities.at(Previews, "bad").doSend({ type: "read" });
  await sim.until(() => sim.running.length === 0, 1_000);
  await sim.restart();
  await assertRejects(() => read(sim, "bad"), ActorHeldError);
});

Deno.test("status() does not run the code after a postponed sleep", async () => {
  using sim = await postponing("code after a sleep");
  assertEquals((await sim.run(sim.entities.at(Imports, "bad").status(), 1_000)).kind, "running");
  await sim.advance(1_000);
  assertEquals(sim.running, ["a"]);
});

Deno.test("a postponed tell keeps waiting when its receiver sets a timer", async () => {
  using sim = await postponing("tell");
  await sim.run(sim.upload("timer", "later", "bad"));
  await sim.advance(50);
  assertEquals(troubledKeys(sim), ["bad"]);
});

Deno.test("an ask at the start follows a postponed tell and the overdue timer after it", async () => {
  // The seeds vary whether the ask or the refusal of the tell comes first.
  for (const seed of upTo(10)) {
    using sim = new CrashingService({ seed });
    sim.renderMs = 1_000;
    await sim.restart();
    await sim.run(Promise.all([sim.upload("tell", "first", "ada"), sim.upload("timer", "second", "ada")]));
    await sim.kill(3, 500);
    await sim.kill(1, 0);
    sim.renderMs = 0;
    const files = await sim.run(sim.entities.at(Previews, "ada").send({ type: "read" }), 1_000);
    assertEquals(files, ["first", "second"], `seed ${seed}`);
  }
});

Deno.test("polling an actor with a deadly tell and an overdue timer after it does not kill every process", async () => {
  using sim = await postponing("tell");
  await sim.run(sim.upload("timer", "good", "bad"));
  await sim.advance(200);
  for (let lives = 0; lives < 2; lives++) {
    await (sim.running.length === 0 ? sim.restart() : sim.kill(1, 0));
    sim.entities.at(Previews, "bad").doSend({ type: "read" });
    await sim.advance(5_000);
  }
  assertEquals({ deaths: sim.livesMs.length, running: sim.running }, { deaths: 8, running: ["a"] });
});

Deno.test("a newer tell does not overtake a postponed one to an in-memory actor", async () => {
  using sim = new CrashingService({ replicas: 1 });
  sim.renderMs = 20_000;
  sim.downtimeMs = 2 * LEASE_MS;
  await sim.restart();
  await sim.run(sim.upload("in-memory tell", "first", "hall"));
  await sim.kill(4, 15_000);
  await sim.run(sim.upload("in-memory tell", "second", "hall"));
  sim.renderMs = 0;
  await sim.kill(1, 0);
  await sim.until(() => troubledKeys(sim).includes("hall"));
  await sim.advance(20_000);
  assertEquals(sim.rendered, ["first", "second"]);
});

Deno.test("many suspects take six lines of the log, and all of them run", async () => {
  using sim = await serviceWith("timer", upTo(200).map(String));
  await sim.kill(4, 500);
  assertEquals(troubledKeys(sim).length, 200);
  await sim.advance(5_000);
  const log = sim.takeLog();
  assertEquals({ lines: log.length, rendered: sim.rendered.length }, { lines: 6, rendered: 200 });
  assertMatch(log.at(-1)!, /further ones run without being logged/);
});

Deno.test("innocent suspects finish before the culprit, which the last line of the log then names", async () => {
  using sim = await serviceWith("timer", ["bad", ...upTo(10).map(String)]);
  await sim.superviseUntil(() => new Set(sim.rendered).size === 10, 12 * HOUR_MS);
  await sim.die(sim.livesMs.length + 2);
  assertMatch(sim.takeLog().at(-1)!, /\/preview\/bad .*It now runs/);
});

Deno.test("a backlog drains without postponement on processes that are killed after some progress", async () => {
  const files = upTo(8).map(String);
  using sim = await serviceWith("tell", files, "ada");
  await sim.kill(8, 1_500);
  assertEquals({ rendered: sim.rendered, log: sim.takeLog() }, { rendered: files, log: [] });
});

Deno.test("a suspect runs immediately in a process that starts an hour after the last crash", async () => {
  using sim = await postponing("timer");
  sim.takeLog();
  sim.downtimeMs = HOUR_MS;
  sim.isFixed = true;
  await sim.kill(1, 1_500);
  assertEquals({ rendered: sim.rendered, lines: sim.takeLog().length }, { rendered: ["bad"], lines: 1 });
});

Deno.test("a kill during close() is not counted as a crash", async () => {
  using sim = await serviceWith("timer", ["slow"]);
  for (const _ of upTo(5)) {
    await sim.kill(1, 200);
    sim.entities.close({ timeout: 0 }).catch(() => "The process is killed meanwhile");
    await sim.advance(200);
  }
  assertEquals(sim.takeLog(), []);
});

Deno.test("a failing timer is no suspect after kills, and its retries write no note", async () => {
  using sim = await serviceWith("timer", ["failing"]);
  const notes = recordNotes(sim);
  await sim.kill(5, 60_000);
  assertEquals({ notes: notes.length, log: sim.takeLog() }, { notes: 2 * 5, log: [] });
});

Deno.test("resuming a workflow or running an overdue schedule leaves the shard's note alone", async () => {
  using sim = await serviceWith("step", ["good"]);
  await sim.run(sim.entities.schedule(Imports, "hourly").set({ cron: "0 * * * *", input: "step" }));
  const notes = recordNotes(sim);
  sim.downtimeMs = HOUR_MS;
  await sim.kill(1, 5_000);
  const done = await sim.run(sim.entities.count(Imports, { status: "done" }));
  assertEquals({ done, notes }, { done: 2, notes: [] });
});

Deno.test("neither the note nor a postponement emits an event", async () => {
  using sim = await serviceWith("timer", ["good"]);
  await sim.kill(3, 500);
  await sim.kill(1, 0);
  const events = Array.fromAsync(sim.entities.events, ({ kind }) => kind);
  await sim.advance(10_000);
  await sim.run(sim.entities.close());
  assertEquals(await events, ["committed"]);
});

Deno.test("postponed timers run as concurrently as other due timers", async () => {
  using sim = await serviceWith("timer", upTo(150).map(String));
  sim.renderMs = 10_000;
  await sim.kill(4, 500);
  await sim.advance(15_000);
  assertEquals(sim.rendered.length, 150);
});

Deno.test("an overdue timer runs although the note cannot be read", async () => {
  using sim = await serviceWith("timer", ["good"]);
  sim.interceptor = { call: (call, method) => method === "answered" ? Promise.reject(new Error("No reply")) : call() };
  await sim.kill(1, 1_500);
  assertEquals(sim.rendered, ["good"]);
});

Deno.test("the observer lists a workflow's postponed sleep without running its code", async () => {
  using sim = await postponing("code after a sleep");
  const { system } = sim.entities;
  using page = observer(system, { clock: system.clock, token: TOKEN, data: true });
  const { total } = await client(page, (request) => sim.run(request)).read("troubles.json");
  await sim.advance(1_000);
  assertEquals({ total, running: sim.running }, { total: 1, running: ["a"] });
});

/** Kills a replica `count` times while its four shards render files. Returns the lifetime of each shard's note. */
async function killWhileRendering(sim: CrashingService, count: number): Promise<Map<string, number>> {
  const notes = new Map<string, number>();
  sim.renderMs = 20_000;
  sim.downtimeMs = 2 * LEASE_MS;
  sim.interceptor = {
    commit(commit, { actors }) {
      for (const [entityId, { answered }] of actors) {
        if (entityId.startsWith("cinema.shard/")) notes.set(entityId, answered.get("crashes")!.until - sim.now);
      }
      return commit();
    },
  };
  await sim.restart();
  await sim.run(Promise.all(upTo(20).map((n) => sim.upload("timer", `${n}`))));
  await sim.kill(count, 10_000);
  return notes;
}

// The shards of a MemoryStore share no rows, but those of PostgreSQL would overwrite each other's note.
Deno.test("each shard of a shared store has a note of its own, which expires after a day", async () => {
  using sim = new CrashingService({ replicas: 1 });
  const notes = await killWhileRendering(sim, 1);
  assertEquals([...notes.values()].map((ms) => Math.round(ms / HOUR_MS)), [24, 24, 24, 24]);
});

Deno.test("the suspects of all shards share the six lines of the log", async () => {
  using sim = new CrashingService({ replicas: 1 });
  await killWhileRendering(sim, 4);
  assertEquals(sim.takeLog().length, 6);
});
