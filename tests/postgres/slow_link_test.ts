// How the store treats large statements on a slow link, and on one that only looks slow, in virtual time.

import { assertEquals, assertLess } from "@std/assert";
import type { AnyPostgresClient, Parameter, PostgresRow } from "../../src/store/postgres/client.ts";
import { RequestBatcher } from "../../src/store/postgres/requests.ts";
import { StatementRunner } from "../../src/store/postgres/statement_runner.ts";
import { ManualClock } from "../../src/testing/spi.ts";
import { recordLog } from "../support/recorded_log.ts";

const VALUE = "x".repeat(100_000);

/** A server behind a link that carries `link.rate` characters in each ms. Each actor has a state of `VALUE`. */
function connect(name: string, rate: number) {
  const [clock, link, log] = [new ManualClock(), { rate, silences: 0, latencyMs: 50 }, recordLog()];
  const run = (text: string, [argument]: readonly Parameter[]): Promise<readonly PostgresRow[]> => {
    if (text.includes("pg_stat_activity")) return Promise.resolve([]);
    if (link.silences-- > 0) return new Promise(() => {});
    const reads: { request: number }[] = text === "upload" ? [] : JSON.parse(argument!).actor ?? [];
    const rows = reads.map(({ request }) => [request, "[[]]", VALUE]);
    const ms = link.latencyMs + (argument!.length + rows.length * VALUE.length) / link.rate;
    return new Promise((resolve) => clock.schedule(ms, () => resolve([...rows, [null, null, "1"]])));
  };
  const connection = { run, release() {}, destroy() {} };
  const client: AnyPostgresClient = {
    ...{ size: 10, cancelsAfterMs: Infinity, isKnown: true, lacks: new Set() },
    ...{ connect: () => Promise.resolve(connection), endHungConnects() {}, leave() {} },
  };
  const database = Object.assign(new StatementRunner({ client, clock, timeoutMs: 10_000 }), { name });
  database.timelines.follow = () => undefined;
  const requests = new RequestBatcher(database, clock, "cinema");
  /** Lets a call end, and returns its result and the seconds that it took. */
  async function timed<T>(call: Promise<T>): Promise<[T, number]> {
    const startedAt = clock.now();
    const ended = call.then((result): [T, number] => [result, Math.round((clock.now() - startedAt) / 1_000)]);
    return (await Promise.all([ended, clock.advance(100_000)]))[0];
  }
  return {
    link,
    /** The calls of these tests are 100 s apart, so a second slow one is logged as a new incident. */
    warnings: () => log.records.filter(({ code, repeats }) => code === "slow-link" && !repeats).length,
    upload: () => timed(database.write("upload", [VALUE.repeat(20)]).then(({ fault }) => fault?.outcome ?? "stored")),
    /** Returns how many have been read. */
    load(count: number) {
      const loads = Array.from({ length: count }, (_, n) => requests.read("load", "actor", { stream: `k/${n}` }));
      return timed(Promise.allSettled(loads).then((all) => all.filter(({ status }) => status === "fulfilled").length));
    },
    [Symbol.dispose]: log[Symbol.dispose],
  };
}

Deno.test("An upload that keeps timing out gets more time until the link is fast again, which is logged", async () => {
  using server = connect("slow uploads", 250);
  const outcomes = [];
  for (let n = 0; n < 4; n++) outcomes.push((await server.upload())[0]);
  assertEquals([outcomes, server.warnings()], [["lost", "lost", "stored", "stored"], 2]);
  server.link.rate = 100_000;
  await server.upload();
  server.link.silences = 1;
  assertEquals(await server.upload(), ["lost", 5]);
});

Deno.test("Failovers during large statements are noticed as fast as ever, and not taken for a slow link", async () => {
  using server = connect("failovers", 900);
  for (let n = 0; n < 2; n++) {
    server.link.silences = 1;
    assertEquals([await server.upload(), await server.upload()], [["lost", 5], ["stored", 2]]);
  }
  server.link.silences = 2;
  assertEquals([await server.upload(), await server.upload()], [["lost", 5], ["lost", 5]]);
  Object.assign(server.link, { rate: 100_000, silences: 1 });
  assertEquals([await server.load(40), await server.load(40), server.warnings()], [[40, 3], [40, 0], 0]);
});

Deno.test("Reads whose reply times out are made in smaller statements until the link is fast again", async () => {
  using server = connect("slow reads", 500);
  assertEquals((await server.load(40))[0], 0);
  const [count, seconds] = await server.load(40);
  assertEquals([count, server.warnings()], [40, 1]);
  assertLess(seconds, 10);
  server.link.rate = 1_000_000;
  assertEquals(await server.load(900), [900, 0]);
});

Deno.test("A read that an outage has failed does not slow a later burst down", async () => {
  using server = connect("outage", 1_000_000);
  Object.assign(server.link, { silences: 3, latencyMs: 600 });
  assertEquals([(await server.load(1))[0], (await server.load(1))[0]], [0, 1]);
  assertEquals(await server.load(500), [500, 1]);
});

Deno.test("A large reply that is slow but never times out is not logged", async () => {
  using server = connect("slow but in time", 2_000);
  const [count, seconds] = await server.load(40);
  assertEquals({ count, seconds, warnings: server.warnings() }, { count: 40, seconds: 2, warnings: 0 });
});

Deno.test("A link that is slow again after a quiet time is logged again", async () => {
  using server = connect("slow twice", 500);
  for (const warnings of [1, 2]) {
    server.link.rate = 500;
    for (let n = 0; n < 2; n++) await server.load(40);
    assertEquals(server.warnings(), warnings);
    server.link.rate = 100_000;
    for (let n = 0; n < 3; n++) await server.load(1);
  }
});
