import type { History } from "../runner/history.ts";

/** What the checker of repairs demands. */
export const LAWS = {
  "an answer is true": "A repair answers what the manual says for the state of the workflow, even if it is resent.",
  "a repair takes effect once": "After each repair, the workflow comes to rest where one such call leads, and stays.",
  "a failed repair takes effect at most once": "After a failure, the workflow is as after one call, or as before it.",
  "a repair fails only in a fault":
    "A repair fails only near a fault other than a graceful shutdown, and its error has an outcome.",
  "no run is added": "Among racing repairs, a key has no more runs than starts and reruns that may have succeeded.",
  "a repaired workflow ends": "Once it is resumed and cancelled, and its undos work, each workflow ends.",
  "a cancelled run begins no step":
    "Once cancel() has returned true, no repair or restart lets a step of that run begin.",
  "money balances": "A done run keeps its payments. An undone one refunds them, unless an operator has prevented that.",
  "an irreversible payment keeps the earlier ones":
    "No repair, single or in bulk, makes a run refund a payment before an irreversible one that it has attempted.",
  "a bulk repair spares what has changed":
    "A confirmed repair touches no workflow that has moved on, or has begun to fail, since its preview.",
  "a bulk repair accounts for its preview":
    "Its result adds up to the confirmed count, and without a fault it reaches each workflow that has only failed again.",
  "no slot leaks": "When all workflows have ended, the queues are empty.",
  "a reader ends": "Each reader of output ends with its workflow, or fails because of a deletion or its own shutdown.",
  "a reader stays with its run": "A reader gets the items of the run that it has opened, until it gets a reset.",
  "a reader misses nothing": "A reader that gets a result without a reset has got what each step wrote, once.",
  "a requested run happens once": "Each key from a trigger or a backfill runs once, and no other key does.",
} as const;

export const EXCUSES = {
  "a fork cannot read a child": "if it cannot read a child",
  "a change at the moment of the preview": "at the moment of the preview",
} as const;

export type Law = keyof typeof LAWS;
export type RepairsHistory = History<Law, keyof typeof EXCUSES>;
