import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { ClientFailure } from "../../src/web/failure.ts";
import { hazardIn, parseFrame } from "../../src/web/frames.ts";
import { SECRET } from "../src/web/kinds.ts";
import { Site } from "../src/web/site.ts";
import { anyCount, anyText, asyncProperty, type Property, property } from "./property.ts";

const CALLS = ["send", "ask", "start", "cancel", "setPresence"];
const SUBSCRIPTIONS = ["follow", "output", "live", "presence"];
const TRAPS = ["__proto__", "constructor", "toString", "", "\0", "\ud800"];

/** Mostly what a field should be, and otherwise anything. */
function mostly(right: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return fc.oneof({ weight: 20, arbitrary: right }, fc.jsonValue({ maxDepth: 2 }), fc.constantFrom(...TRAPS));
}

const anyFrame = fc.record(
  {
    op: mostly(fc.constantFrom(...CALLS, ...SUBSCRIPTIONS, "send", "more", "end", "ping")),
    n: mostly(fc.oneof(fc.nat(20), anyCount())),
    kind: mostly(fc.constantFrom("room", "room", "answer", "tally", "closed")),
    key: mostly(fc.constantFrom("@ada", "@bob")),
    value: mostly(fc.record({
      type: mostly(fc.constantFrom("say", "count", "whisper", "erase")),
      text: mostly(fc.oneof(anyText(8), fc.constantFrom("crash", "reject"))),
      user: fc.constant("bob"),
    })),
    id: mostly(fc.constantFrom("1", "2")),
    timeout: mostly(anyCount()),
    isRepeat: mostly(fc.boolean()),
    after: mostly(fc.constantFrom("0.0", "1.1000", "9.9.9", "999999999999999.1")),
    last: mostly(anyCount()),
    credit: mostly(anyCount()),
  },
  { requiredKeys: ["op", "n", "kind", "key", "value"] },
).map((frame) => JSON.stringify(frame));

/** A frame with a piece cut out, and perhaps something else in its place. */
const anyDamaged = fc.tuple(anyFrame, fc.nat(), fc.nat(4), fc.constantFrom("", '"', "[", "}", "e999", '"__proto__":0,'))
  .map(([text, at, length, piece]) => text.slice(0, at % text.length) + piece + text.slice(at % text.length + length));

export const GATEWAY: readonly Property[] = [
  property(
    "parseFrame() either rejects a text or returns a well-typed frame that round-trips",
    1_000,
    fc.oneof(anyFrame, anyDamaged, fc.json(), anyText(40)),
    (text) => {
      const frame = parseFrame(text);
      if (frame === undefined) return;
      if ("n" in frame) assert(Number.isSafeInteger(frame.n) && frame.n >= 0);
      if ("kind" in frame) assertEquals([typeof frame.kind, typeof frame.key], ["string", "string"]);
      if ("kind" in frame && hazardIn(frame.value) !== undefined) return;
      assertEquals(JSON.stringify(parseFrame(JSON.stringify(frame))), JSON.stringify(frame));
    },
  ),
  asyncProperty(
    "no client input reaches another user's key, leaks server details or disturbs other users",
    15,
    fc.array(fc.oneof({ weight: 9, arbitrary: anyFrame }, anyDamaged), { maxLength: 40, size: "max" }),
    async (texts) => {
      await using site = await Site.open();
      const room = site.page("bob").at("room", "@bob");
      const wires = [await site.socket("ada")];
      for (const text of texts) {
        if (wires.at(-1)!.code !== undefined) wires.push(await site.socket("ada"));
        wires.at(-1)!.send(text);
        await site.clock.advance(10);
      }
      assertEquals(await site.run(room.send({ type: "count" })), 0);
      const heard = JSON.stringify(wires.map(({ frames }) => frames));
      assert(!heard.includes(SECRET) && !heard.includes('"user":"bob"'), heard);
      // The operator hears only of a handler that throws, a question that writes, a timeout of nothing, and a refused
      // presence that came with a subscription.
      const names = site.reports
        .filter(({ action, error }) =>
          !(action.startsWith("restore a page's presence") && error instanceof ClientFailure)
        )
        .map(({ error }) => (error as Error).name);
      assertEquals(names.filter((name) => !/^(?:ActorFailed|MessageRefused|AskTimeout)Error$/.test(name)), []);
    },
  ),
];
