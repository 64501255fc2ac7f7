// A `LateReply` or a promise cannot be stored, and registering its class would not help.

import { assert, assertMatch, assertRejects } from "@std/assert";
import { ask, LateReply } from "../../../../mod.ts";
import { DurableMethodActor, entity } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { asReportedJson } from "../../../../src/values/fallbacks.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { live, outcomeOf } from "../../workflow/jobs.ts";

const VALUES = {
  LateReply: { create: () => new LateReply<string>(), remedy: /hostInMemory\(\).*follow\(\).*reply\(\)/ },
  Promise: { create: () => Promise.resolve("hello"), remedy: /Await the promise/ },
};

for (const [name, { create, remedy }] of Object.entries(VALUES)) {
  const assertRemedy = (text: string) => {
    assertMatch(text, remedy);
    assert(!text.includes("regist"), text);
  };

  test(`a ${name} in the reply, the state or a message of a durable actor gets advice that helps`, async () => {
    class Feed extends DurableMethodActor<{ waiting?: unknown }> {
      next(): unknown {
        return name === "Promise" ? { item: create() } : create();
      }
      keep(): void {
        this.state.waiting = create();
      }
      put(_: { item: unknown }): void {}
    }
    const Feeds = entity<Feed>("feed");
    await live(() => Promise.resolve(), async (_, __, entities) => {
      entities.host(Feeds, () => new Feed({}));
      const feed = ask(entities.at(Feeds, "news"));
      for (const call of [() => feed.next(), () => feed.keep(), () => feed.put({ item: create() })]) {
        const error = await assertRejects(call, Error);
        assertRemedy(`${error} ${error.cause}`);
      }
    });
  });

  test(`a ${name} in the result of a step gets advice that helps`, async () => {
    assertRemedy(await outcomeOf((_, { step }) => step("poll", () => ({ item: create() }) as never)));
  });

  test(`a ${name} that is sent to another process gets advice that helps`, async () => {
    using log = recordLog();
    asReportedJson(create());
    await new ManualClock().settle();
    assertRemedy(log.records[0]!.message);
  });
}
