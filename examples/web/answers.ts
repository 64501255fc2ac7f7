/**
 * A long answer that streams from a workflow. A slow list of words stands in for a language model.
 *
 * @module
 */

import { type Workflow, workflow, type WorkflowContext } from "@cinema/cinema/durable";

export const Answers: Workflow<string, void> = workflow<string>("answer");

/** After a crash the step runs again, and readers are told to drop what the first try wrote. */
export function answer(question: string, { step }: WorkflowContext<string>): Promise<void> {
  return step("ask", ({ output, signal }) => model(question).pipeTo(output, { signal }));
}

const OPENINGS = ["A good question.", "Let me think.", "Here is what I know."];
const BODY = "These words come from a step of a workflow, and each is stored before you see it. So you can reload " +
  "this page now, and the answer goes on. You can also stop the server with Ctrl-C, or kill it, and start it again. " +
  "The step then runs a second time. A model would word its second answer differently, so the page drops the first " +
  "half and shows the new one. Nothing is doubled, and nothing is lost. That is all.";

/** Like a real model, it does not answer twice in the same words. */
function model(question: string): ReadableStream<string> {
  const opening = OPENINGS[Math.floor(Math.random() * OPENINGS.length)];
  const words = `You asked: "${question}" ${opening} ${BODY}`.split(" ");
  return new ReadableStream({
    async pull(out) {
      await new Promise((resolve) => setTimeout(resolve, 100));
      out.enqueue(`${words.shift()} `);
      if (words.length === 0) out.close();
    },
  });
}
