// Which step a history names as the one that has made its workflow fail.

import { assertEquals } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, Jobs, live } from "../jobs.ts";

const no = () => Promise.reject(new Rejection("no"));
const down = () => Promise.reject(new Error("down"));

const CASES: Record<string, [step: string | undefined, code: Code]> = {
  "is rejected": ["a", (_, { step }) => step("a", no)],
  "runs out of attempts": ["a", (_, { step }) => step("a", down, { tries: 2 })],
  "repeats a name": ["a#2", (_, { step }) => step("a", () => {}).then(() => step("a", no))],
  "is followed by clean-up": ["a", (_, { step }) => step("a", no).finally(() => step("b", no).catch(String))],
  "fails beside another": ["a", (_, { step }) => Promise.all([step("a", no), step("b", () => {})])],
  "is in a map": ["map.1/b", (_, { step, map }) => map(["a", "b"], (name) => step(name, name === "b" ? no : () => {}))],
  "causes the final error": [
    "a",
    (_, { step }) => step("a", no).catch((cause) => Promise.reject(new Rejection("x", { cause }))),
  ],
  "fails and is caught": [undefined, (_, { step }) => step("a", no).catch(no)],
  "fails in a child": [undefined, (_, { key, step, call }) => key === "a" ? call(Jobs, "child", 0) : step("b", no)],
  "is cut off by the timeout": [undefined, (_, { step }) => step("a", down)],
};

for (const [name, [step, code]] of Object.entries(CASES)) {
  test(`history().failedStep is ${step} if a step ${name}`, async () => {
    for (const forgets of [true, false]) {
      await live(code, async (job, clock) => {
        await job.start(0);
        await clock.advance(200_000);
        assertEquals([(await job.status()).kind, (await job.history())!.failedStep], ["undone", step]);
      }, { store: new AuditedStore({ forgets }), options: { strict: true, timeout: 60_000 } });
    }
  });
}
