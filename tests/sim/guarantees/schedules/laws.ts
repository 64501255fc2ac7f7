import type { History } from "../runner/history.ts";

export const LAWS = {
  "each scheduled time runs": "Each time of an active schedule gets a run, however often the schedule is set again.",
  "no other time runs": "No run starts for a time outside the interval or the dates, in a pause, or after a deletion.",
  "the status follows the calls": "The status has the last options and pause, and an ended schedule has no next time.",
  "a cancel follows its start": "A workflow is undone if its actor has stored a cancellation after its start.",
  "a cancel spares a later start": "A cancellation that was rejected, or came before the start, undoes nothing.",
} as const;

export type SchedulesHistory = History<keyof typeof LAWS, never>;
