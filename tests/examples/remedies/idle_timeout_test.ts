// The manual's remedies for an interval that keeps an idle actor alive. The remedies run in real time, because the
// limit depends on the order in which real timers fire.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, type ContextOf, MethodActor } from "../../../mod.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/mod.ts";
import { until } from "../../support/patience.ts";
import { test } from "../../support/pure.ts";

const INTERVAL_MS = 60;
const SAVE_MS = 20;
const IDLE_MS = 2 * INTERVAL_MS;

/**
 * The number of saves after which a document stops itself. Ten take five idle timeouts. With `runLater`, the number
 * only ends a test that has failed, so it allows for a busy machine.
 */
const SAVES_MAX = { runInterval: 10, runLater: 500 };
const KEYS = 20;

class Document extends MethodActor {
  saves = 0;
  isStopped = false;
  readonly #timer: "runInterval" | "runLater";

  constructor(timer: "runInterval" | "runLater") {
    super();
    this.#timer = timer;
  }
  override started(ctx: ContextOf<Document>): void {
    ctx[this.#timer](INTERVAL_MS, { type: "save" });
  }
  edit(): void {}
  async save(_: object, ctx: ContextOf<Document>): Promise<void> {
    await ctx.sleep(SAVE_MS);
    this.saves++;
    if (this.saves === SAVES_MAX[this.#timer]) ctx.stop();
    else if (this.#timer === "runLater") ctx.runLater(INTERVAL_MS, { type: "save" });
  }
  override stopped(): void {
    this.isStopped = true;
  }
}
const Documents = entity<Document>("document");

/** Edits each document once, and returns how many of them ended by their idle timeout. */
async function countIdleEnds(timer: "runInterval" | "runLater", idleTimeout: number): Promise<number> {
  const documents = Array.from({ length: KEYS }, () => new Document(timer));
  const unused = [...documents];
  await using entities = await Entities.open();
  entities.hostInMemory(Documents, () => unused.pop()!, { idleTimeout });
  for (const key of documents.keys()) await ask(entities.at(Documents, `${key}`)).edit();
  await until(() => documents.every(({ isStopped }) => isStopped));
  return documents.filter(({ saves }) => saves < SAVES_MAX[timer]).length;
}

test("an interval with an async handler keeps its actor alive if it divides idleTimeout", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const document = system.spawn(() => new Document("runInterval"), { idleTimeout: IDLE_MS });
  await clock.advance(1);
  await ask(document).edit();
  await clock.advance(4 * IDLE_MS);
  assertEquals(document.isAlive, true);
});

test("actors that call runLater at the end of their handler end by idleTimeout", async () => {
  assertEquals(await countIdleEnds("runLater", IDLE_MS), KEYS);
});

test("actors with an infinite idleTimeout keep their interval until they stop themselves", async () => {
  assertEquals(await countIdleEnds("runInterval", Infinity), 0);
});
