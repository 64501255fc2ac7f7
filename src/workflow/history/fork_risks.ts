/**
 * The ways in which the new key of a fork may do harm. `fork()` rejects a fork that is certain to go wrong or that
 * would run a child twice, and warns of the others.
 * @module
 */

import { entityIdOf } from "../../keyed/entity_id.ts";
import type { DurableAddress } from "./watcher.ts";

/** A risk that the trial replay has found. A risk with a `child` applies only if that child's state confirms it. */
export type ForkRisk =
  /** The code does not ask for this copied command under the new key, although it does under the old one. */
  | { readonly type: "held"; readonly name: string }
  /** A copied command has sent the old key to this child. Applies if the child has not ended. */
  | { readonly type: "old-key"; readonly child: DurableAddress }
  /**
   * The fork would use `newKey` in place of this child. Applies if a step or another program had started the child by
   * `forkedAt`, or if the workflow had started it before `again()`.
   */
  | {
    readonly type: "second-child";
    readonly child: DurableAddress;
    readonly newKey: string;
    /** Whether the fork would start or call the new child, and not only tell or cancel it. */
    readonly isCertain: boolean;
    readonly forkedAt: number;
    /** When this round first addressed the child; undefined in the first round. An older child is not this round's. */
    readonly earlierRoundsUntil: number | undefined;
  }
  /**
   * The fork may join this child with an undo, as the original's call did. Applies if the child has succeeded, because
   * that call then keeps its claim to the undo. With `endedBy`, a child that has ended later has released the claim.
   */
  | {
    readonly type: "claimed-undo";
    readonly child: DurableAddress;
    /** Whether the trial replay has shown that the fork makes this call. */
    readonly isCertain: boolean;
    readonly endedBy?: number | undefined;
  };

/** The text of the warning for the fork `to`. `others` is the number of further risks of the same type. */
export function textOfRisk(risk: ForkRisk, to: string, others: number): string {
  const fork = `The fork "${to}"`;
  if (risk.type === "held") {
    return `${fork} will be held, because its code does not ask for "${risk.name}" under the new key. Terminate the ` +
      "fork, and fork from that step or an earlier one. Use the key in a step's name only in its unchanged form";
  }
  const child = `/${entityIdOf(risk.child.kind, risk.child.key)}`;
  const more = others === 0 ? "" : `. The same applies to ${others} more of its children`;
  switch (risk.type) {
    case "old-key":
      return `${fork} keeps the running child ${child}, which was given the old key. If that child sends a message ` +
        "to the old key, or waits for a message that contains it, send that message yourself, or the fork may wait " +
        `forever${more}`;
    case "second-child":
      return `${fork} will use /${entityIdOf(risk.child.kind, risk.newKey)} in place of ${child}, which was started ` +
        "in a step, by another program or before again(). So the old child gets no message or cancellation from " +
        `the fork: send those yourself${more}`;
    case "claimed-undo":
      return `${fork} cannot call ${child} with an undo, because an earlier call has claimed that undo. If its code ` +
        "makes that call, the call is rejected and the fork is undone, or with the option rerun the child runs " +
        `again. To prevent that, terminate the fork${more}`;
  }
}
