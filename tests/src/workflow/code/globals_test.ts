// Outside the code of a workflow, the globals are those of the platform. This also runs on Node.js and Bun.

import nodeCrypto from "node:crypto";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ActorSystem, type UnobservedFailure } from "../../../../mod.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, live } from "../jobs.ts";

/** Every property that a workflow could have touched, with its descriptor's value or getter. */
function globals(): Map<string, unknown> {
  const { Temporal = {} } = globalThis as { Temporal?: object };
  const owners = {
    Promise,
    "Promise.prototype": Promise.prototype,
    Date,
    "Date.prototype": Date.prototype,
    Math,
    crypto,
    Crypto: Object.getPrototypeOf(crypto),
    subtle: crypto.subtle,
    SubtleCrypto: Object.getPrototypeOf(crypto.subtle),
    Temporal,
  };
  const found = new Map<string, unknown>([["Date", Date], ["node:crypto", nodeCrypto.randomUUID]]);
  for (const [owner, object] of Object.entries(owners)) {
    for (const [name, { value, get, enumerable }] of Object.entries(Object.getOwnPropertyDescriptors(object))) {
      found.set(`${owner}.${name} ${enumerable}`, value ?? get);
    }
  }
  return found;
}

function changedSince(before: Map<string, unknown>): string[] {
  const now = globals();
  return [...new Set([...before.keys(), ...now.keys()])].filter((name) => before.get(name) !== now.get(name));
}

const PLATFORM = globals();

test(`no global stays patched in a step, during a wait or after a failure`, async () => {
  const changed: string[][] = [];
  const code: Code = async (_, { step, sleep }) => {
    assert(changedSince(PLATFORM).length > 0);
    await Promise.all([step("look", () => void changed.push(changedSince(PLATFORM)))]);
    await Promise.race([sleep(10)]);
    throw new Error(`a bug at ${Date.now()}`);
  };
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(5);
    changed.push(changedSince(PLATFORM));
    await clock.advance(5);
    assertEquals((await job.status()).error, "its code has failed: a bug at 10");
  });
  assertEquals([...changed, changedSince(PLATFORM)], [[], [], []]);
});

test("every source of time and randomness replays identically on this runtime, with the real clock", async () => {
  const seen = new Set<string>();
  const Readers = workflow<void>("reader");
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Readers, async (_, { sleepUntil, step }) => {
    const ids = [crypto.randomUUID(), nodeCrypto.randomUUID()];
    seen.add(JSON.stringify([Date.now(), new Date(), Math.random(), ...ids, new Set(ids).size]));
    await sleepUntil(Date.now() + 3);
    await step("a", () => {});
  });
  await entities.at(Readers, "a").start();
  await entities.at(Readers, "a").result();
  assertEquals([...seen].map((text) => JSON.parse(text).at(-1)), [2]);
});

test("a patched global that workflow code has captured returns native values outside the workflow", async () => {
  let kept!: { Date: DateConstructor; now: () => number; race: typeof Promise.race };
  await live(() => Promise.resolve(void (kept = { Date, now: Date.now, race: Promise.race })), async (job) => {
    await job.start(1);
    await job.result();
  });
  const before = Date.now();
  assert(kept.now() >= before && new kept.Date().getTime() >= before);
  assertEquals(Object.getPrototypeOf(kept.race.call(Promise, [1])), Promise.prototype);
});

test("a workflow uses a global that a test has mocked, and restores the mock afterwards", async () => {
  const PlatformDate = Date;
  class FakeDate extends Date {}
  const id = "00000000-0000-4000-8000-000000000000";
  const own = Object.getOwnPropertyDescriptor(crypto, "randomUUID");
  globalThis.Date = FakeDate as DateConstructor;
  crypto.randomUUID = () => id;
  try {
    const faked = globals();
    const code: Code = () => Promise.resolve([crypto.randomUUID(), new Date() instanceof FakeDate, +new Date()]);
    await live(code, async (job) => {
      await job.start(1);
      assertEquals(await job.result(), [id, true, 0]);
    });
    assertEquals(changedSince(faked), []);
  } finally {
    globalThis.Date = PlatformDate;
    if (own === undefined) Reflect.deleteProperty(crypto, "randomUUID");
    else Object.defineProperty(crypto, "randomUUID", own);
  }
  assertEquals(changedSince(PLATFORM), []);
});

test("the methods of WebCrypto are wrapped on Deno even if their prototype is frozen", async () => {
  const prototype = Object.getPrototypeOf(crypto.subtle);
  const frozen = Object.freeze(Object.create(prototype, Object.getOwnPropertyDescriptors(prototype)));
  Object.setPrototypeOf(crypto.subtle, frozen);
  try {
    const isWrapped = () =>
      Object.prototype.isPrototypeOf.call(frozen, crypto.subtle) && crypto.subtle.digest !== frozen.digest;
    await live(() => Promise.resolve(isWrapped()), async (job) => {
      await job.start(1);
      assertEquals(await job.result(), "Deno" in globalThis);
    });
    assert(Object.getPrototypeOf(crypto.subtle) === frozen);
  } finally {
    Object.setPrototypeOf(crypto.subtle, prototype);
  }
});

test("a global that is read-only stops no workflow, and is reported", async () => {
  Object.defineProperty(Math, "random", { writable: false });
  try {
    const failures: UnobservedFailure[] = [];
    await live((_, { step }) => step("one", () => 1), async (job) => {
      await job.start(1);
      assertEquals(await job.result(), 1);
    }, { failures });
    assertEquals(failures.length, 1);
    assertStringIncludes(String(failures[0]!.error), '"random" of a global is read-only');
  } finally {
    Object.defineProperty(Math, "random", { writable: true });
  }
});
