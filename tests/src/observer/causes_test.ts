import { assertEquals } from "@std/assert";
import { Causes } from "../../../src/observer/causes.ts";
import { CAUSES_MAX } from "../../../src/observer/limits.ts";
import { causeOf } from "../../../src/actor/spi.ts";
import { observe, stateOf } from "../../support/observer.ts";
import { act, Stage } from "../../support/scripted.ts";

Deno.test("the observer groups failures that differ only in an id, so a rare one stays visible", async () => {
  await using stage = new Stage();
  using page = observe(stage.system, { clock: stage.clock });
  const texts = ["The disk is full", ...Array.from({ length: 150 }, () => `No order ${crypto.randomUUID()}`)];
  for (const [n, text] of texts.entries()) (await stage.spawn(`a${n}`)).trySend(act(() => Promise.reject(text)));
  await stage.clock.settle();
  const { failureCauses, deadLetterCauses } = await stateOf(page);
  assertEquals(failureCauses.map(({ cause, count, latest }) => [cause, count, latest.id]).sort(), [
    ["No order #", 150, "/a150"],
    ["The disk is full", 1, "/a0"],
  ]);
  assertEquals(deadLetterCauses.map(({ cause, count }) => [cause, count]), [["failed do", 151]]);
});

Deno.test("Causes evicts the least recently seen cause at its limit", () => {
  const causes = new Causes();
  for (let at = 0; at < CAUSES_MAX; at++) causes.add(`${at}`, { at });
  causes.add("0", { at: 100 });
  causes.add("new", { at: 101 });
  const names = causes.list().map(({ cause }) => cause);
  assertEquals([names.length, names[0], ...names.slice(-2)], [CAUSES_MAX, "new", "2", "0"]);
});

Deno.test("causeOf() keeps error codes and masks ids that resemble them", () => {
  const causes = {
    "HTTP 402 for order 503": "HTTP 402 for order #",
    "HTTP/1.1 503 at 10:15": "HTTP/#.# 503 at #:#",
    "429 Too Many Requests": "429 Too Many Requests",
    "status: 401, error: invalid_grant": "status: 401, error: invalid_grant",
    "The service has answered with 422": "The service has answered with 422",
    "Cannot send to zoë.o'neil+shop@example.com: HTTP 503": "Cannot send to #: HTTP 503",
    "SQLSTATE 40P01 in tx-17": "SQLSTATE 40P01 in #",
    "getaddrinfo ENOTFOUND mx1.müller-bau.de": "getaddrinfo ENOTFOUND #",
    "error sending request for url (https://acme.io/hook): dns error":
      "error sending request for url (https://#/hook): dns error",
    "order.items is not iterable": "order.items is not iterable",
    "error 4711, code 404-a, zip code 50667": "error #, code #, zip code #",
  };
  for (const [error, cause] of Object.entries(causes)) assertEquals(causeOf(error), cause);
});
