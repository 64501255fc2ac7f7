/**
 * What the processes of a fleet share, whichever system they use. `fleet.ts` starts them, on Deno or Node.js.
 *
 * @module
 */

import { appendFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "./serve.ts";
import type { Work } from "./workloads.ts";

/** What a process does. It is the last argument, as JSON. */
export interface Role {
  /** How many jobs it runs at a time; 0 if it only starts them. */
  readonly slots: number;
  readonly servesHttp: boolean;
  /** The file in which it notes that it is up, and when each job began and ended. */
  readonly ledger: string;
}

/** The role of this process. */
export const role: Role = JSON.parse(process.argv.at(-1)!);

/** The work of a job. */
export async function work({ key, ms, computes }: Work): Promise<void> {
  const beganAt = Date.now();
  if (!computes) await sleep(ms);
  else while (Date.now() < beganAt + ms);
  appendFileSync(role.ledger, JSON.stringify({ key, beganAt, endedAt: Date.now() }) + "\n");
}

/** Resolves when the process gets SIGTERM. */
export async function playRole(add: (job: Work) => Promise<unknown>): Promise<void> {
  appendFileSync(role.ledger, "{}\n");
  if (!role.servesHttp) return await new Promise((resolve) => process.once("SIGTERM", () => resolve()));
  await serve({ "work/add": (_, job) => add(job).then(() => true), "work/ping": () => Promise.resolve(true) });
}
