import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { ControlRequests, isFailure } from "../../../../../src/actor/runtime/life/control_requests.ts";
import { Suspension } from "../../../../../src/actor/runtime/life/control_requests.ts";
import type { StopReason } from "../../../../../mod.ts";
import { test } from "../../../../support/pure.ts";

test("ControlRequests.next() returns undefined when no request is pending", () => {
  assertEquals(new ControlRequests().next(5), undefined);
});

test("ControlRequests.next() returns failures in order, then a stop, then a suspension", () => {
  const requests = new ControlRequests();
  requests.suspension = new Suspension();
  assertEquals(requests.next(0)?.kind, "rest");
  const stop = requests.requestStop("stopped", false);
  assertEquals(requests.next(0), { kind: "end", stop });
  const failures = [{ error: "first", isKnown: true }, { error: undefined, isKnown: false }];
  for (const failure of failures) requests.fail(failure);
  for (const failure of failures) assertEquals(requests.next(0), { kind: "recover", failure });
  assertEquals(requests.next(0)?.kind, "end");
});

test("ControlRequests.next() defers a draining stop until the mailbox is empty", () => {
  const requests = new ControlRequests();
  const stop = requests.requestStop("stopped", true);
  assertEquals(requests.next(3), undefined);
  assertEquals(requests.next(0), { kind: "end", stop });
  requests.requestStop("stopped", false);
  assertEquals(requests.next(3), { kind: "end", stop });
});

test("ControlRequests.requestStop() keeps the first reason, and drains only if every request does", () => {
  const requests = new ControlRequests();
  const first = requests.requestStop("stopped", true);
  assertStrictEquals(requests.requestStop("shutdown", true), first);
  assertEquals(first, {
    reason: "stopped",
    error: undefined,
    isKnown: false,
    drain: true,
    wasDraining: true,
    limitMs: Infinity,
  });
  requests.requestStop("parent", false);
  requests.requestStop("parent", true);
  assertEquals(first, {
    reason: "stopped",
    error: undefined,
    isKnown: false,
    drain: false,
    wasDraining: true,
    limitMs: Infinity,
  });
});

test("ControlRequests.takeFailures() returns all pending failures and keeps a pending stop", () => {
  const requests = new ControlRequests();
  const failures = [1, 2].map((error) => ({ error, isKnown: false }));
  for (const failure of failures) requests.fail(failure);
  requests.requestStop("stopped", false);
  assertEquals(requests.takeFailures(), failures);
  assertEquals([requests.takeFailure(), requests.next(0)?.kind], [undefined, "end"]);
});

test("isFailure() distinguishes failures from normal stop reasons", () => {
  const failures: StopReason[] = ["failed", "restart-limit", "escalated"];
  const others: StopReason[] = ["stopped", "abandoned", "parent", "shutdown", "node-down"];
  assert(failures.every(isFailure) && !others.some(isFailure));
});
