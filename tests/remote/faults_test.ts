import { assert, assertEquals, assertInstanceOf, assertStringIncludes } from "@std/assert";
import {
  ActorFailedError,
  AskTimeoutError,
  HandlerAbandonedError,
  MailboxClosedError,
  MailboxFullError,
  MessageError,
  MessageRefusedError,
  Rejection,
  UnhandledMessageError,
} from "../../mod.ts";
import { NoRouteError, RemoteFailure, ReplyLostError } from "../../remote/mod.ts";
import { describe, errorOf, faultOf, faultOfResult } from "../../remote/faults.ts";
import "../support/dirty_buffers.ts";

const about = { target: "/there", messageType: "greet" };
const here = { target: "there@host:1", messageType: "greet" };

/** The error as it comes out at the other side. */
function travel(error: unknown): Error {
  return errorOf({ ...faultOf(error), sequence: 0 }, here, 100);
}

Deno.test("every MessageError keeps its class and outcome across the wire", () => {
  const cause = new TypeError("inner");
  const timeout = { ...about, timeoutMs: 5, started: true, queued: 0, busyMs: 1 };
  const errors: readonly MessageError[] = [
    new ActorFailedError("failed", { ...about, cause }),
    new MailboxClosedError("closed", about),
    new MailboxFullError("full", about),
    new UnhandledMessageError("unhandled", about),
    new MessageRefusedError("refused", { ...about, cause }),
    new HandlerAbandonedError("abandoned", about),
    new AskTimeoutError(timeout),
    new NoRouteError("nobody", about),
    new ReplyLostError("lost", { ...about, cause }),
  ];
  for (const error of errors) {
    const arrived = travel(error);
    assertInstanceOf(arrived, MessageError);
    assertEquals([arrived.name, arrived.outcome, arrived.target], [error.name, error.outcome, here.target]);
    assertEquals(arrived.constructor, error.constructor);
  }
});

Deno.test("a remote AskTimeoutError has no queued, started or busyMs values", () => {
  const arrived = travel(new AskTimeoutError({ ...about, timeoutMs: 5, started: true, queued: 7, busyMs: 1 }));
  assertInstanceOf(arrived, AskTimeoutError);
  assertEquals(
    [arrived.queued, arrived.started, arrived.busyMs, arrived.timeoutMs],
    [undefined, undefined, undefined, 100],
  );
});

Deno.test("a remote failure's cause carries the class name and message of the thrown value", () => {
  const arrived = travel(new ActorFailedError("failed", { ...about, cause: new RangeError("too far") }));
  assertInstanceOf(arrived.cause, RemoteFailure);
  assertEquals([arrived.cause.remoteName, arrived.cause.message], ["RangeError", "too far"]);
  const odd = travel(new ActorFailedError("failed", { ...about, cause: "a text" }));
  assertInstanceOf(odd.cause, RemoteFailure);
  assertEquals([odd.cause.remoteName, odd.cause.message], ["string", "a text"]);
});

Deno.test("a Rejection keeps its message across the wire, and its detail if that is serializable", () => {
  const cycle: { self?: unknown } = {};
  cycle.self = cycle;
  for (
    const [detail, arrives] of [[{ a: [1, null] }, { a: [1, null] }], ["text", "text"], [0, 0], [cycle, undefined]]
  ) {
    const arrived = travel(new Rejection<unknown>("no", detail));
    assertInstanceOf(arrived, Rejection);
    assertEquals([arrived.message, arrived.detail], ["no", arrives]);
  }
  assertEquals((travel(new Rejection("no")) as Rejection).detail, undefined);
  assertStringIncludes(
    `${travel(new Rejection("no", cycle)).cause}`,
    "Cannot send the detail of the rejection: detail.self",
  );
});

Deno.test("a Rejection detail that is invalid JSON is passed on as raw text", () => {
  const fault = { code: "rejected", message: "no", name: "Rejection", detail: "{", sequence: 0 } as const;
  assertEquals((errorOf(fault, here, 1) as Rejection<unknown>).detail, "{");
});

Deno.test("any thrown value converts to a wire fault, even one that throws when read", () => {
  const unreadable = {
    toString() {
      throw new Error("never");
    },
  };
  assertEquals(describe("failed", unreadable).message, "(unreadable)");
  assert(travel(unreadable) instanceof ActorFailedError);
  // deno-lint-ignore cinema/plain-language -- what is thrown may be one
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  assertEquals(describe("failed", proxy), { code: "failed", message: "(unreadable)", name: "object", detail: "" });
  const nameless = Object.defineProperty(new Error("x"), "name", { get: unreadable.toString });
  assertEquals(describe("failed", nameless), { code: "failed", message: "x", name: "object", detail: "" });
  const odd = Object.assign(new Error(), { name: 5, message: 6 });
  assertEquals(describe("failed", odd), { code: "failed", message: "6", name: "5", detail: "" });
  assertEquals(describe("failed", undefined), { code: "failed", message: "undefined", name: "undefined", detail: "" });
});

Deno.test("faultOfResult() maps each failed send result to a fault code", () => {
  assertEquals(
    (["closed", "full", "refused", "timeout", "aborted"] as const).map((result) => faultOfResult(result).code),
    [
      "closed",
      "full",
      "refused",
      "closed",
      "closed",
    ],
  );
});

Deno.test("a closed mailbox has a cause only if a failure has ended its actor", () => {
  const causeOf = (fault: ReturnType<typeof faultOf>) => errorOf({ ...fault, sequence: 0 }, here, 1).cause;
  assertEquals(causeOf(faultOf(new MailboxClosedError("closed", about))), undefined);
  assertEquals(causeOf(faultOfResult("closed")), undefined);
  const cause = causeOf(faultOf(new MailboxClosedError("closed", { ...about, cause: new RangeError("Full") })));
  assertInstanceOf(cause, RemoteFailure);
  assertEquals([cause.remoteName, cause.message], ["RangeError", "Full"]);
});
