// The manual's remedies for failing and long jobs of a singleton without a database, in virtual time.

import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { needs } from "../../support/permissions.ts";
import { compile, type Edit, HOSTS, Mailers, withStrategy } from "../mailers.ts";

needs("read");

Deno.test("the singleton keeps its pace if one job in twenty throws, unlike one that stops", async () => {
  const seconds = 600;
  async function mailsSent(...edits: readonly Edit[]): Promise<number> {
    using mailers = new Mailers(await compile(...edits), 1);
    mailers.jobMs = 10;
    await mailers.start("one");
    for (let second = 0; second < seconds; second += 20) {
      mailers.fault = () => Promise.reject(new Error("No such mailbox"));
      await mailers.sim.advance(20_000);
    }
    return mailers.sent.length;
  }
  assertGreater(await mailsSent(), 0.9 * seconds);
  assertLess(await mailsSent(withStrategy("stop")), 0.5 * seconds);
});

Deno.test("the singleton's long jobs do not overlap in a move if its timeouts are three times as long", async () => {
  async function doubledWith(timeouts: string): Promise<number> {
    using mailers = new Mailers(await compile(["handlerTimeout: 5_000", timeouts]), 1);
    mailers.jobMs = 40_000;
    mailers.closeMs = 120_000;
    await mailers.start(...HOSTS);
    await mailers.assertWorks(240_000);
    // The singleton moves away from this node, and back when the node returns.
    const { worker } = mailers;
    await mailers.sim.advance(2_000);
    await mailers.stop(worker);
    await mailers.assertWorks(240_000);
    await mailers.sim.advance(2_000);
    await mailers.start(worker);
    await mailers.assertWorks(240_000);
    assertEquals(mailers.worker, worker);
    return mailers.doubled;
  }
  assertEquals(await doubledWith("handlerTimeout: 120_000, stopTimeout: 120_000"), 0);
  assertGreater(await doubledWith("handlerTimeout: 120_000"), 0);
  assertGreater(await doubledWith("handlerTimeout: 5_000"), 0);
});
