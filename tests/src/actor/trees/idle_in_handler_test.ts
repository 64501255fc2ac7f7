import { assertEquals, assertLess } from "@std/assert";
import { whenIdle } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { act } from "../../../support/scripted.ts";
import { type Job, TreeStage } from "./stage.ts";

const ROWS = 100;

/** A parent with a small mailbox, whose descendants tell it rows. */
class ImportStage extends TreeStage {
  sent = 0;
  blocked = 0;

  /** Starts the tree, and runs `job` in a handler of the parent, or else in its `started` hook. */
  async run(job: Job, place = "a handler"): Promise<void> {
    const spawn = this.inOrder({ child: { started: this.inOrder({ grandchild: {} }) } });
    this.add("parent", {
      capacity: 4,
      started: async (ctx) => {
        await spawn(ctx);
        if (place === "started") await job(ctx);
      },
    });
    if (place !== "started") this.tell("parent", job);
    await this.after(0);
  }

  /** Lets an actor tell the parent all rows, each of which takes the parent 100 ms. */
  sendRows(from: string): void {
    this.tell(from, async () => {
      for (; this.sent < ROWS; this.sent++) await this.tell("parent", (ctx) => ctx.sleep(100));
    });
  }

  async countBlocked(): Promise<void> {
    for await (const { kind } of this.system.events) if (kind === "blocked") this.blocked++;
  }
}

for (const place of ["a handler", "started"]) {
  for (const sender of ["child", "grandchild"]) {
    test(`whenIdle() in ${place} resolves although a ${sender} fills the waiter's mailbox`, async () => {
      await using stage = new ImportStage();
      let isIdle = false;
      await stage.run(async () => {
        stage.tell("child", (ctx) => ctx.sleep(1_500));
        stage.sendRows(sender);
        isIdle = await whenIdle(stage.at("child"));
      }, place);
      await stage.after(2_000);
      assertEquals({ isIdle, sent: stage.sent }, { isIdle: true, sent: ROWS });
    });
  }
}

/** Handlers that no full mailbox keeps from ending. */
const NOT_STUCK: Record<string, (stage: ImportStage) => unknown> = {
  "with a short timeout": (stage) => whenIdle(stage.at("child"), { timeout: 900 }),
  "in the background": (stage) => void whenIdle(stage.at("child")),
  "in the background of a slow handler": (stage) => {
    whenIdle(stage.at("child"));
    return stage.wait(900);
  },
};

for (const [name, wait] of Object.entries(NOT_STUCK)) {
  test(`whenIdle() ${name} keeps the bound of the waiter's mailbox`, async () => {
    await using stage = new ImportStage();
    await stage.run(() => {
      stage.sendRows("child");
      return wait(stage);
    });
    await stage.after(3_000);
    assertLess(stage.sent, 40);
  });
}

test("a handler whose long whenIdle() has resolved keeps the bound of its mailbox", async () => {
  await using stage = new ImportStage();
  await stage.run(async (ctx) => {
    stage.tell("child", (ctx) => ctx.sleep(1_200));
    stage.tell("grandchild", (ctx) => ctx.sleep(1_400));
    await whenIdle(stage.at("child"));
    stage.sendRows("child");
    stage.sendRows("grandchild");
    await ctx.sleep(2_000);
  });
  await stage.after(3_000);
  assertEquals(stage.sent, 4);
});

test("whenIdle() raises one blocked event for a child that asks the waiter", async () => {
  await using stage = new ImportStage();
  stage.countBlocked();
  let reply: unknown;
  await stage.run(() => {
    stage.tell("child", async () => reply = await stage.at("parent").send(act(() => 7)));
    return whenIdle(stage.at("child"), { timeout: 3_000 });
  });
  await stage.after(4_000);
  assertEquals({ reply, blocked: stage.blocked }, { reply: 7, blocked: 1 });
});

test("whenIdle() for the waiter's own tree, in the background of a slow handler, is no deadlock", async () => {
  await using stage = new ImportStage();
  stage.countBlocked();
  await stage.run((ctx) => {
    whenIdle(ctx.address);
    return ctx.sleep(2_000);
  });
  await stage.after(3_000);
  assertEquals(stage.blocked, 0);
});
