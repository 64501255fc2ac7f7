/** What the checker of workflows demands. */
export const LAWS = {
  "a started workflow ends": "Each workflow whose start was stored or answered is done or undone in the end.",
  "a rerun is not lost": "With rerun, each accepted start leads to a run, unless a newer start replaces it.",
  "one key starts one workflow":
    "Of the starts of one key, at most one is the first, and its input is the one that runs.",
  "not-delivered changes nothing": "A start, send or ask that has failed as not delivered has stored nothing.",
  "a shutdown fails nothing": "While replicas only come and go gracefully, no call of a running replica fails.",
  "a wait ends": "Each ask and each wait for a result settles, unless its own process ends.",
  "a wait outlasts a failed read": "A wait fails only as not delivered or unknown, and never with the store's error.",
  "an end is final": "The result that a caller gets is the one that the workflow keeps.",
  "an accepted cancel undoes": "A workflow whose cancel has returned true is not done.",
  "a cancellation ends the attempts":
    "Outside a shield, a cancelled step without an undo begins no attempt, and one with an undo has at most ten.",
  "no attempt begins after the timeout":
    "Outside a shield, no step without an undo begins after its workflow's timeout, unless one is irreversible.",
  "nothing is undone without a reason": "Only a client, a timeout, a rejection, a parent or a busy queue undoes it.",
  "a message is received once": "A workflow receives each message at most once, however often it is sent with its key.",
  "an accepted message is received or reported": "A workflow receives each accepted message, or reports it at its end.",
  "a rejected message is not received": "A workflow receives no message whose senders were all rejected.",
  "a retry gets the first answer": "A message that was accepted is not rejected when it is sent again with its key.",
  "only one result is stored": "All replays and callers see the same result of a step, a race or a receive.",
  "a stored step never runs again": "No attempt of a step starts after its result has been seen.",
  "a shutdown repeats no step": "While replicas only come and go gracefully, only a timeout or a retry repeats a step.",
  "a step has one key": "All attempts of a step have the same idempotency key.",
  "a step's message is handled once": "Each message through a step's at is handled once, and has one reply.",
  "a tell arrives": "Each stored tell of a workflow is handled.",
  "each step is undone":
    "Each step with an effect is undone if it has lost a race, or its workflow is undone and no irreversible step keeps it.",
  "an irreversible step keeps the earlier ones":
    "If an irreversible step has had its effect, no step or call before it is undone, and no cancel returns true.",
  "an unknown effect is held":
    "An irreversible step that has used up its tries undoes no earlier step, and begins no attempt, without an operator.",
  "only an undo needs a hold": "Such a step is held only if its workflow has called a step with an undo, or a child.",
  "a done workflow undoes nothing": "No step of a done workflow is undone, unless it has lost a race.",
  "an undo gets the result": "An undo is given the stored result of its step.",
  "undos run in reverse order": "An undo starts only when those of all later steps have ended.",
  "no step starts after its undo": "No attempt of a step starts after its undo has started.",
  "a child follows its parent": "The work of a called workflow stays if and only if its parent is done, or keeps it.",
  "a queue's limits hold": "No more jobs and steps run than limit, groupLimit and concurrency allow.",
  "no slot leaks": "When all workflows have ended, the queue is empty.",
  "each scheduled time runs once": "A schedule starts one run for each of its times.",
} as const;

export type Law = keyof typeof LAWS;
