/**
 * The Worker behind the Run button. It receives one program as TypeScript, and runs it with the real library.
 *
 * @module
 */

import { fail, post, print, PROGRAM_FILE, setProgram } from "./report.ts";
import { timersFinished } from "./timers.ts";
import { transform } from "sucrase";
import * as cinema from "../../../mod.ts";
import { consoleOf } from "./console.ts";

const AsyncFunction = (async () => {}).constructor;

/** Says what the program may need that this browser lacks, if anything. */
function missingFeature(source: string): string | undefined {
  if (/\busing \w+ =/.test(source) && !compiles("await using resource = null;")) {
    return "This browser has no `await using`. Replace it with `const`, or use Chrome or Firefox.";
  }
  if (source.includes("for await") && !(Symbol.asyncIterator in ReadableStream.prototype)) {
    return "This browser cannot read a stream with `for await`. Use Chrome or Firefox.";
  }
  return undefined;
}

function compiles(code: string): boolean {
  try {
    AsyncFunction(code);
    return true;
  } catch {
    return false;
  }
}

function require(name: string): object {
  if (name !== "@cinema/cinema") throw new Error(`Cannot import "${name}": only ordinary actors run in this page`);
  return { __esModule: true, ...cinema };
}

Object.assign(console, consoleOf(print));

addEventListener("message", async ({ data: source }: MessageEvent<string>) => {
  setProgram(source, missingFeature(source));
  try {
    // Sucrase keeps each statement on its line, and so does this wrapper, unlike that of the `Function` constructor.
    const { code } = transform(source, { transforms: ["typescript", "imports"], disableESTransforms: true });
    await globalThis.eval(`async (require, exports) => {${code}\n}\n//# sourceURL=${PROGRAM_FILE}`)(require, {});
    await timersFinished();
    post({ kind: "end", text: "Finished." });
  } catch (error) {
    fail(error);
  }
}, { once: true });
