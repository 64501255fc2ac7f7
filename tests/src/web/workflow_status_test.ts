// What a page sees of a workflow's status.

import { assertEquals, assertThrows } from "@std/assert";
import type { Message } from "../../../mod.ts";
import { workflow } from "../../../src/durable/mod.ts";
import type { Client } from "../../../src/web/browser/mod.ts";
import type { GatewayTools, GatewayUser, PageStatus } from "../../../src/web/mod.ts";
import { SECRET } from "./kinds.ts";
import { collect, openGateway, Site } from "./site.ts";

const Refunds = workflow<void, void, Message & { type: "approve" }>("refund");

const kinds = ({ expose, accept }: GatewayTools<GatewayUser>) => ({
  refund: expose(Refunds, {
    allow: (user) => user.id === "ada",
    start: accept(),
    send: { approve: accept() },
    live: { status: accept() },
  }),
  hidden: expose(Refunds, { allow: () => true, output: true }),
});

Deno.test("a page follows a workflow's progress and status from any node, if the status is exposed", async () => {
  await using site = new Site();
  await site.start("a", { kinds }, (entities) =>
    entities.host(Refunds, async (_, { show, tag, receive, step }) => {
      tag({ SECRET });
      show({ due: new Date(5) });
      await receive("approve");
      show("paying");
      await step("pay", () => new Promise<void>((resolve) => site.clock.schedule(1_000, resolve)));
      if (SECRET) throw new Error(SECRET);
    }));
  await site.start("b", { kinds }, () => {});
  const refund = (site.page("ada") as unknown as Client<ReturnType<typeof kinds>>).at("refund", "1");
  const seen = collect(refund.live({ type: "status" }) satisfies ReadableStream<PageStatus>);
  await site.clock.advance(1_000);
  await site.run(refund.start());
  await site.clock.advance(500);
  assertEquals(
    [seen[0], seen.at(-1)],
    [{ kind: "none", isWaiting: false }, { kind: "running", isWaiting: true, shown: { due: new Date(5) } }],
  );
  await site.run(refund.send({ type: "approve" }));
  await site.clock.advance(5_000);
  const onServer = site.entities.at(Refunds, "1");
  assertEquals((await site.run(onServer.status())).kind, "held");
  assertEquals(seen.at(-1), { kind: "running", isWaiting: false, shown: "paying" });
  await site.run(onServer.terminate("Enough"));
  await site.clock.advance(500);
  assertEquals(seen.at(-1), { kind: "undone", isWaiting: false, shown: "paying" });
  await site.run(onServer.delete());
  await site.clock.advance(500);
  assertEquals(seen.at(-1), { kind: "none", isWaiting: false });

  for (const [user, kind] of [["bob", "refund"], ["ada", "hidden"]]) {
    const read = site.page(user!).at(kind!, "1").live({ type: "status" }).getReader().read();
    assertEquals((await site.error(read)).outcome, "refused");
  }
});

Deno.test("gateway() throws if a workflow exposes a live query other than status", async () => {
  await using site = await Site.open();
  const open = () =>
    openGateway(site.entities, {
      // @ts-expect-error It is a message of the workflow.
      kinds: ({ expose, accept }) => ({ a: expose(Refunds, { allow: () => true, live: { approve: accept() } }) }),
    });
  assertThrows(open, TypeError, 'the only live question of a workflow is "status"');
});
