/**
 * A sign-up that waits for a click on a link. It sends up to three emails, a day apart, and then gives up.
 *
 * @module
 */

import { type Message, Rejection } from "@cinema/cinema";
import { workflow, type WorkflowContext, type WorkflowWithCode } from "@cinema/cinema/durable";

const DAY_MS = 86_400_000;

/** Somebody has opened the link. */
export interface Click extends Message {
  readonly type: "click";
}

/** The text of each day's email. */
const TEXTS = ["Please confirm your address", "Your address is not confirmed yet", "This is the last reminder"];

/** Sends an email, once for each key. */
export type SendMail = (address: string, text: string, idempotencyKey: string) => Promise<void>;

/** Declares the workflow. Its input is the address, and its key is a secret that only the emails contain. */
export function signUpWorkflow(sendMail: SendMail): WorkflowWithCode<string, string, Click> {
  return workflow("sign-up", async (address: string, { key, step, receive }: WorkflowContext<string, Click>) => {
    for (const [day, text] of TEXTS.entries()) {
      await step(
        `mail ${day + 1}`,
        ({ idempotencyKey }) => sendMail(address, `${text}: /confirm/${key}`, idempotencyKey),
      );
      if (await receive("click", { timeout: DAY_MS }) !== undefined) return `${address} is confirmed`;
    }
    throw new Rejection(`Nobody has confirmed ${address}`);
  });
}
