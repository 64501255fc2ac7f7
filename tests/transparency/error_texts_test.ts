// On every path, the errors and the log name the actor and the true cause, in the words of the program.

import { assert, assertMatch } from "@std/assert";
import "../support/dirty_buffers.ts";
import { test } from "../support/pure.ts";
import { type Failure, FAILURES, isFar } from "./error_texts/failures.ts";
import { type Path, Scene } from "./error_texts/scene.ts";

/** The actor or the workflow. A failure of the whole store concerns neither. */
const SUBJECT = /\b(till|order)\b|~store\/connection/;

/** What the program does not contain, and so no text may. */
const FOREIGN = {
  "an internal name": /LateReply|"~|Delivery|\blane|"(owns|look|wait|deliver|operate|joined)"/,
  "a fraction of a millisecond": /\d\.\d+ ms/,
  "a timeout that the program has not set": /from \S+( \S+)? within (?!(1|3|5|60)000 ms)/,
  "a hook without its name": /hook or stream(?!.* is (the \w+ hook|.*addStream))/,
};

async function textsOf(failure: Failure, path: Path): Promise<string[]> {
  using scene = new Scene(path, failure);
  await scene.start();
  if (failure.hasSpare) {
    await scene.sim.run(scene.warmUp());
    await scene.startHost("c", "hosts");
  }
  await scene.sim.run(failure.play(scene), 120_000);
  await scene.sim.advance(1_500);
  return scene.texts;
}

for (const [name, failure] of Object.entries(FAILURES)) {
  test(`the errors and the log name the actor and the cause of ${name}`, async () => {
    for (const path of failure.paths) {
      const texts = await textsOf(failure, path);
      const cause = isFar(path) ? failure.farCause ?? failure.cause : failure.cause;
      assert(texts.some((text) => cause.test(text)), `${path}: no text matches ${cause}:\n${texts.join("\n")}`);
      for (const text of texts) {
        assertMatch(text, SUBJECT, `${path}: no actor is named in: ${text}`);
        if (failure.innocent) assert(!failure.innocent.test(text), `${path}: a false cause in: ${text}`);
        for (const [what, words] of Object.entries(FOREIGN)) {
          assert(!words.test(text), `${path}: ${what} in: ${text}`);
        }
      }
    }
  });
}
