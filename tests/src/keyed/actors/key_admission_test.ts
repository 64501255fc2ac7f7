// New keys while the heap is nearly full.

import { assertEquals, assertRejects, assertStringIncludes, fail } from "@std/assert";
import { ask, MailboxClosedError, MailboxFullError, tell } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/keyed";
import { KeyAdmission, keyAdmission } from "../../../../src/keyed/actors/key_admission.ts";
import { heavyTest } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { runProgram } from "../../../support/program.ts";
import { test } from "../../../support/pure.ts";
import { HANDOVER, KEYS, Lists, testBoth, testWithoutStore } from "../../sharding/exclusive/fleet.ts";

/** An admission for a heap of 100 bytes, which has admitted ten actors, and has then been 80 % full for a while. */
function admissionWithTenActors(): { heap: { old: number; young: number }; admission: KeyAdmission } {
  const heap = { old: 0, young: 0 };
  const admission = new KeyAdmission({
    limit: () => 100,
    used: () => heap.old + heap.young,
    youngUsed: () => heap.young,
  });
  for (let n = 0; n < 10; n++) if (admission.admits()) admission.actorStarted();
  heap.old = 80;
  for (let n = 0; n < 1_000; n++) admission.admits();
  return { heap, admission };
}

/** Makes the heap of this process look full, until the result is disposed of. */
function fillHeap(): Disposable {
  keyAdmission.admits = () => false;
  return { [Symbol.dispose]: () => void Reflect.deleteProperty(keyAdmission, "admits") };
}

test("a new key is refused above 85 % of the heap, or above 90 % with the young generation", () => {
  const admits = (old: number, young: number) => {
    const { heap, admission } = admissionWithTenActors();
    Object.assign(heap, { old, young });
    return admission.admits();
  };
  assertEquals(
    { below: admits(84, 5), old: admits(86, 0), both: admits(80, 11) },
    { below: true, old: false, both: false },
  );
});

test("garbage may fill more of a heap in which a collection has left much live data", () => {
  const admitsAfter = (shares: number[]) => {
    const { heap, admission } = admissionWithTenActors();
    return shares.map((old) => {
      heap.old = old;
      return admission.admits();
    }).at(-1);
  };
  assertEquals(
    {
      garbage: admitsAfter([84, 60, 91]),
      beyondGarbage: admitsAfter([84, 60, 93]),
      beyondMaximum: admitsAfter([99, 78, 94]),
      flood: admitsAfter([84, 70, 86]),
      afterLessLiveData: admitsAfter([84, 60, 91, 20, 86]),
    },
    { garbage: true, beyondGarbage: false, beyondMaximum: false, flood: false, afterLessLiveData: false },
  );
});

test("once most actors have ended, a full heap admits more keys than those, and may grow again", () => {
  const { heap, admission } = admissionWithTenActors();
  heap.old = 88;
  admission.actorEnded();
  admission.admits();
  heap.old = 97;
  for (let n = 0; n < 8; n++) admission.actorEnded();
  let admitted = 0;
  for (; admitted < 20 && admission.admits(); admitted++) admission.actorStarted();
  assertEquals(admitted, 20);
});

test("a heap that has filled suddenly admits keys until it has grown without a collection", () => {
  let used = 10;
  const admission = new KeyAdmission({ limit: () => 100, used: () => used, youngUsed: () => 0 });
  const admitsAt = (share: number) => {
    used = share;
    const admits = admission.admits();
    if (admits) admission.actorStarted();
    return admits;
  };
  assertEquals([10, 88, 88, 95, 97].map(admitsAt), [true, true, true, true, false]);
});

test("each actor that ends in a full heap makes room for one new key", () => {
  const { heap, admission } = admissionWithTenActors();
  heap.old = 88;
  admission.actorEnded();
  assertEquals(admission.admits(), true);
  admission.actorStarted();
  assertEquals(admission.admits(), false);
});

test("the places of ended actors are not filled once the heap has grown without a collection that freed it", () => {
  const { heap, admission } = admissionWithTenActors();
  for (let n = 0; n < 5; n++) admission.actorEnded();
  const admitsAt = (old: number) => {
    heap.old = old;
    return admission.admits();
  };
  assertEquals([88, 95, 97].map(admitsAt), [true, true, false]);
  // A heap that has had room forgets both the places and their limit.
  assertEquals([20, 88].map(admitsAt), [true, false]);
  admission.actorEnded();
  assertEquals(admitsAt(97), true);
});

testBoth("a full heap refuses each call to a new key, logs that, and serves the running keys", async (fleet) => {
  const web = await fleet.start("web");
  const host = await fleet.start("host", {});
  await fleet.add(web, "x", ["old"]);
  {
    using _ = fillHeap();
    for (const { entities } of [web, host]) {
      const list = entities.at(Lists, "new");
      const error = await fleet.sim.run(assertRejects(() => ask(list).read(), MailboxFullError, "heap is nearly full"));
      assertEquals(error.outcome, "not-delivered");
      // Refused tells must return their credit, of which a key has less than this.
      const told = await fleet.sim.run(Promise.all(Array.from({ length: 300 }, () => tell(list).read())));
      assertEquals(new Set(told), new Set(["full"]));
    }
    assertEquals(host.entities.at(Lists, "new").trySend({ type: "read" }), "full");
    assertEquals(await fleet.read(web, ["old"]), ["x"]);
    assertEquals(fleet.lives.map(({ key }) => key), ["old"]);
    assertStringIncludes(fleet.logged("keys-refused"), 'New keys of "list" are refused');
  }
  assertEquals(await fleet.read(web, ["new"]), [""]);
});

testWithoutStore("a full heap refuses no singleton, not even between two of its actors", async (fleet) => {
  using _ = fillHeap();
  const host = await fleet.start("host", { always: ["a"] });
  await fleet.sim.advance(1_000);
  await fleet.sim.run(ask(host.entities.at(Lists, "a")).quit());
  await fleet.sim.advance(10);
  assertEquals(await fleet.read(host, ["a"]), [""]);
});

testWithoutStore("a full heap does not refuse the next actor of a key whose actor is stopping", async (fleet) => {
  const host = await fleet.start("host", { stopMs: 1_000 });
  await fleet.sim.run(ask(host.entities.at(Lists, "a")).quit());
  using _ = fillHeap();
  assertEquals(await fleet.read(host, ["a"]), [""]);
});

testBoth("a full heap refuses no key that moves in", async (fleet) => {
  const old = await fleet.start("old", { ...HANDOVER, stopMs: 500 });
  await fleet.add(old, "x");
  using _ = fillHeap();
  const next = await fleet.start("next", HANDOVER);
  const stopped = old.entities.close();
  await fleet.sim.advance(100);
  await fleet.add(next, "y");
  await fleet.sim.run(stopped);
  assertEquals(await fleet.read(next, KEYS), ["x,y"]);
});

testWithoutStore("a full heap refuses no key that moves in with only its tells", async (fleet) => {
  const web = await fleet.start("web");
  const old = await fleet.start("old", {});
  const list = tell(web.entities.at(Lists, "a"));
  await fleet.sim.run(Promise.all(Array.from({ length: 100 }, () => list.add({ item: "x", ms: 100 }))));
  using _ = fillHeap();
  await fleet.start("next", {});
  await fleet.sim.run(old.entities.close());
  assertEquals(await fleet.sim.run(list.add({ item: "y" })), "sent");
  await fleet.sim.advance(10_000);
  assertEquals(fleet.lives.flatMap(({ items }) => items).length, 101);
});

test("a call to a new key fails as closed after the close, also in a full heap", async () => {
  const entities = await Entities.open();
  entities.hostInMemory(Lists, () => fail("No actor may start"));
  const list = ask(entities.at(Lists, "a"));
  await entities.close();
  using _ = fillHeap();
  await assertRejects(() => list.read(), MailboxClosedError);
});

needs("run");

heavyTest("a small heap survives a flood of keys, and admits new ones after those have ended", async () => {
  const program = new URL("./key_flood_program.ts", import.meta.url).href;
  // The gate turns off concurrent collection, without which garbage in so small a heap can reach the full share.
  const usualCollector = { env: { DENO_V8_FLAGS: "--max-old-space-size=96" } };
  const { stdout, stderr } = await runProgram("--quiet", program, usualCollector);
  assertEquals(stderr, "");
  assertEquals(JSON.parse(stdout), { refusedInGarbage: 0, refusedInFlood: 1_000, refusedAfterwards: 0 });
});
