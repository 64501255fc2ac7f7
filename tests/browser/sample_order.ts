/**
 * A stuck order that is always the same, for pictures of the page.
 * @module
 */

import type { DurableState } from "@cinema/cinema/observer";
import type {
  Excerpt,
  ShownHistoryEntry,
  StoredKinds,
  TroublesDocument,
  WorkflowDocument,
} from "../../src/observer/stored/documents.ts";

const NOW = Date.UTC(2026, 10, 26, 3, 12, 40);
const START = NOW - 412_000;
const ERROR = "The tax service answered 422: there is no rate for the postal code 9170";

function excerpt(id: string, value: unknown): Excerpt {
  return { id, value, omitted: [] };
}

function done(index: number, name: string, [from, to]: [number, number], result: unknown): ShownHistoryEntry {
  const times = { startedAt: START + from, endedAt: START + to };
  return { index, kind: "step", name, status: "done", ...times, tries: 1, result: excerpt(`entry ${index}`, result) };
}

const KINDS: StoredKinds = {
  at: NOW,
  admin: true,
  control: true,
  data: true,
  kinds: [{ name: "order", type: "workflow", hasQueue: true }, { name: "cart", type: "actor", hasQueue: false }],
};

const ORDER: WorkflowDocument = {
  ...{ kind: "order", key: "104711", status: "running", isFailing: true, isPaused: false, step: "invoice", done: 3 },
  ...{ tries: 9, error: ERROR, version: "november", startedAt: START, round: 0, inbox: [], isForgotten: false },
  tags: { customer: "ada", shop: "no" },
  input: excerpt("input", {
    customer: "ada",
    cents: 14_900,
    payment: { method: "card", card: "[hidden]" },
    address: { street: "Vei 500", postalCode: "9170", country: "NO" },
  }),
  total: 6,
  entries: [
    done(0, "reserve", [0, 340], { warehouse: "Leipzig" }),
    { ...done(1, "check for fraud", [340, 9_400], { score: 0.71, needsReview: true }), tries: 2 },
    { ...done(2, "receive approved", [9_400, 96_000], { type: "approved", by: "grace" }), kind: "receive" },
    done(3, "charge", [96_000, 98_100], "ch_7Kq2Lm"),
    {
      ...done(4, "call parcel/104711", [98_100, 161_000], "DHL-0042"),
      ...{ kind: "call", target: { kind: "parcel", key: "104711" } },
    },
    {
      ...{ index: 5, kind: "step", name: "invoice", status: "failing", startedAt: START + 161_000, tries: 9 },
      error: ERROR,
      nextAttempt: NOW + 22_000,
      failures: [{ attempt: 9, at: NOW - 8_000, error: ERROR, stack: "at rateOf (tax.ts:41:11)" }],
    },
  ],
};

const TROUBLES: TroublesDocument = {
  at: NOW,
  total: 1,
  gaps: [],
  recentFailures: [],
  slowQueues: [],
  undone: [],
  groups: [{ source: "failing", kind: "order", error: ERROR, cause: ERROR, count: 1, some: [{ key: ORDER.key }] }],
};

/** What tells the page that there is a store. */
export const SAMPLE_STORE: DurableState = {
  ...{ stores: [], commitsPerSecond: 0, turnsPerSecond: 0, waiting: 0, recoveries: 0, deliveries: 0 },
  ...{ waitingCalls: 0, refusedCalls: 0, stuckShards: 0, backlog: 0, parked: 0 },
  ...{ kinds: [], kindsOmitted: 0, projections: [], projectionsOmitted: 0 },
  ...{ workflows: [], workflowsOmitted: 0, troubles: [], troublesTotal: 0 },
};

/** The responses, by route. */
export const SAMPLE_ROUTES: Readonly<Record<string, unknown>> = {
  "kinds.json": KINDS,
  "workflow.json": ORDER,
  "troubles.json": TROUBLES,
};
