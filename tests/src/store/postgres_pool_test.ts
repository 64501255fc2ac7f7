import { assertEquals } from "@std/assert";
import type { AnyPostgresClient } from "../../../src/store/postgres/client.ts";
import { Pool } from "../../../src/store/postgres/pool.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { test } from "../../support/pure.ts";

test("a write is tested while an idle pool's test runs, but not because of such a follower's test", async () => {
  using stack = new DisposableStack();
  const { now } = Date;
  stack.defer(() => void (Date.now = now));
  Date.now = () => 60_000;
  const clock = new ManualClock();
  let tests = 0;
  const connection = {
    run(text: string): Promise<never[]> {
      if (text === "select 1") tests++;
      return new Promise((resolve) => clock.schedule(100, () => resolve([])));
    },
    release() {},
    destroy() {},
  };
  const client = { cancelsAfterMs: Infinity, connect: () => Promise.resolve(connection), endHungConnects() {} };
  const pool = new Pool(client as unknown as AnyPostgresClient, clock, 10_000);
  const write = { text: "insert", parameters: [], isPrepared: false, timeoutMs: 10_000, mayBeStale: true };
  const connections = [];
  for (let n = 0; n < 10; n++) {
    connections.push(pool.connectFor(write));
    await clock.advance(60);
  }
  await clock.advance(100);
  await Promise.all(connections);
  // Two writes find the pool idle, and the third overlaps the test of the second.
  assertEquals(tests, 3);
});
