import { assertEquals, unreachable } from "@std/assert";
import { DialBack } from "../../../cluster/node/dial_back.ts";
import { ASK_OTHERS_MS } from "../../../cluster/node/limits.ts";
import type { Dialled } from "../../../remote/spi.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { memberOf } from "../../support/members.ts";

Deno.test({
  name: "the dial-back check of a joining node is skipped without network permission",
  permissions: "none",
  async fn() {
    let asked = 0;
    const dialBack = new DialBack({
      clock: new ManualClock(),
      dial: () => {
        const cause = Object.assign(new Error("Requires net access"), { name: "NotCapable" });
        return Promise.reject(new Error("Cannot connect", { cause }));
      },
      askOthers: () => ++asked,
      reuse: () => unreachable(),
    });
    const problem = await new Promise((resolve) => dialBack.check(memberOf("b"), resolve));
    assertEquals([problem, asked], [undefined, 0]);
    await dialBack.close();
  },
});

Deno.test("a late dial-back connection is closed once other members have confirmed reachability", async () => {
  const clock = new ManualClock();
  const slow = Promise.withResolvers<Dialled>();
  let [sequence, closed] = [0, 0];
  const dialBack = new DialBack({
    clock,
    dial: () => slow.promise,
    askOthers: (_, asked) => (sequence = asked, 1),
    reuse: () => unreachable(),
  });
  const problem = new Promise((resolve) => dialBack.check(memberOf("b"), resolve));
  await clock.advance(ASK_OTHERS_MS);
  slow.resolve({ peer: { node: "b" }, connection: { close: () => void closed++ } } as unknown as Dialled);
  dialBack.answered(sequence, true);
  assertEquals(await problem, undefined);
  await dialBack.close();
  assertEquals(closed, 1);
});
