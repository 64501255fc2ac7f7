/**
 * The holds of a step that only an operator's decision ends: their texts, and how tools recognize them. A workflow's
 * row in the `run` table has nothing but the text, so the beginning of each text is a stored format.
 * @module
 */

/**
 * - `"unknown-effect"`: an irreversible step has used up its tries, and its failure could undo a step.
 * - `"identical-calls"`: a retried step has sent one actor identical changes.
 * - `"unmarked-call"`: an undo may contradict the irreversible step of a child.
 */
export type HoldCause = "unknown-effect" | "identical-calls" | "unmarked-call";

/** Returns the cause of a hold from its error, if it is one of those that need a decision. */
export function holdCauseOf(error: string | undefined = ""): HoldCause | undefined {
  if (/^the irreversible step ".*" has used up its tries/s.test(error)) return "unknown-effect";
  if (/^the step ".*" was retried, and sent identical "/s.test(error)) return "identical-calls";
  if (/^the undo of ".*" may contradict an irreversible step/s.test(error)) return "unmarked-call";
  return undefined;
}

/**
 * The error of a hold for a tool that gives advice in its own words: without the advice for code, and with the step's
 * own error first. Any other error is returned as it is.
 */
export function withoutAdvice(error: string): string {
  switch (holdCauseOf(error)) {
    case "unknown-effect":
      return error.replace(/^(.*?), and may have taken effect\. .*? Its last error: (.*)$/s, "$2 ($1)");
    case "identical-calls":
      return error.replace(/\. If each attempt repeats all its calls, .*/s, "");
    case "unmarked-call":
      return error.replace(/\. Call retry\(\) to undo .*/s, "");
    case undefined:
      return error;
  }
}

/** The reason for an `"unknown-effect"` hold. */
export function unknownEffectText(step: string, lastError: string | undefined): string {
  return `the irreversible step "${step}" has used up its tries, and may have taken effect. Find out, and skip() it: ` +
    "with its result if it has, and with a Rejection if it has not. Or call retry() for one more attempt. Its last " +
    `error: ${lastError}`;
}

/** The reason for an `"unmarked-call"` hold. `children` are kinds of workflows. */
export function unmarkedCallText(step: string, children: readonly string[]): string {
  const names = children.map((child) => `"${child}"`).join(" and ");
  return `the undo of "${step}" may contradict an irreversible step of its child ${names}. Call retry() to undo the ` +
    "steps before that call, or skip() the held step to keep them all. To decide in the code, give each call " +
    "on the way `irreversible: true` or `false`";
}

/** The reason for an `"identical-calls"` hold. */
export function identicalCallsText(step: string, type: string, entityId: string): string {
  return `the step "${step}" was retried, and sent identical "${type}" messages to /${entityId}. If each attempt ` +
    "repeats all its calls, call retry(), and the step continues. If it skips work that an earlier attempt has done, " +
    "new messages were taken for repeats and had no effect: correct that actor, and skip() the step. In the code, " +
    "use a step for each item, or send through entities.at(kind, key, { idempotencyKey }) with its id";
}
