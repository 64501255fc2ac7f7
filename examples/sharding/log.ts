/**
 * The log: one line of JSON for each report, with a code such as `state-lost` that an alert can match.
 *
 * @module
 */

import { setLogger } from "@cinema/cinema";
import type { ClusterNode } from "@cinema/cinema/cluster";

setLogger(({ code, message, error }) => log(code, message, error));

function log(code: string, message: string, error?: unknown): void {
  console.error(JSON.stringify({ code, message, stack: error instanceof Error ? error.stack : undefined }));
}

/** Logs the members that go down. */
export async function logEvents(node: ClusterNode): Promise<void> {
  for await (const event of node.events) {
    if (event.kind === "down") log("member-down", `${event.member.id} is down`);
  }
}
