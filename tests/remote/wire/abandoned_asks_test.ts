import { assertEquals, assertLess } from "@std/assert";
import { AbandonedAsks } from "../../../remote/wire/abandoned_asks.ts";
import type { WireEnvelope } from "../../../remote/wire/envelope.ts";
import "../../support/dirty_buffers.ts";
import { test } from "../../support/pure.ts";

test("abandoned asks are forgotten once they are acknowledged or answered, and the others are reported as lost", () => {
  const asks = new AbandonedAsks();
  const lost: number[] = [];
  let checks = 0;
  for (let id = 1; id <= 3_000; id++) {
    const isAccepted = () => {
      checks++;
      return id % 1_000 !== 1;
    };
    asks.add(id, { isAccepted, answered() {}, lost: () => lost.push(id) });
  }
  asks.answer({ correlationId: 1_001 } as WireEnvelope);
  checks = 0;
  asks.lose(undefined);
  assertEquals(lost, [1, 2_001]);
  assertLess(checks, 100);
});
