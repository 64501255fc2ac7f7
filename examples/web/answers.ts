/**
 * A long answer that streams from a workflow. A slow list of words stands in for a language model.
 *
 * @module
 */

import { workflow, type WorkflowWithCode } from "@cinema/cinema/durable";

/** After a crash the step runs again, and readers are told to drop what the first attempt wrote. */
export const Answers: WorkflowWithCode<string, void> = workflow("answer", (question: string, { step }) => {
  return step("ask", ({ output, signal }) => model(question).pipeTo(output, { signal }));
});

const OPENINGS = ["A good question.", "Let me think.", "Here is what I know."];
const BODY = "These words come from a step of a workflow, and each is stored before you see it. So you can reload " +
  "this page now, and the answer goes on. After Ctrl-C, the server finishes the answer, but you see the rest only " +
  "when you start it again. After kill -9 and a new start, the step runs a second time. A model would word its " +
  "second answer differently, so the page drops the first half and shows the new one. That is all.";

/** Like a real model, it words its answer differently each time. */
function model(question: string): ReadableStream<string> {
  const opening = OPENINGS[Math.floor(Math.random() * OPENINGS.length)];
  // The question is one chunk, so that every answer ends within the time that a stop allows.
  const words = [`You asked: "${question}"`, ...`${opening} ${BODY}`.split(" ")];
  return new ReadableStream({
    async pull(out) {
      await new Promise((resolve) => setTimeout(resolve, 80));
      out.enqueue(`${words.shift()} `);
      if (words.length === 0) out.close();
    },
  });
}
