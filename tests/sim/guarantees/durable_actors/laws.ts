/** What the checker of durable actors demands. */
export const LAWS = {
  "a message is handled once": "No call, tell, timer or start leaves two entries in an actor's log.",
  "a change is stored before its reply": "The run of a handler that has replied is the one in the final log.",
  "a turn is stored whole": "What a handler changes in place is stored if and only if its change is.",
  "answers come from the stored history":
    "Each reply, rejection and error has seen a log that the final one continues.",
  "a reply reflects earlier answers": "No call is placed in the log before one that had ended when it began.",
  "a retry gets the first answer": "All calls with one idempotency key get one answer, also after a deletion.",
  "a throw changes nothing": "A change whose handler has thrown or rejected is not in the log.",
  "not-delivered changes nothing": "No change is stored by a call that has failed as not delivered, even if resent.",
  "errors are the documented ones": "A call that its handler has not failed can fail only with a MessageError.",
  "every call settles": "Each call ends, unless its process is killed.",
  "a shutdown fails nothing": "While replicas only come and go gracefully, no call with the default timeout fails.",
  "a sender's order is kept": "The messages of one replica to one actor are stored in the order of sending.",
  "effects go with their change": "Tells, starts and deletions take effect if and only if their change is stored.",
  "stored tells keep their order": "The tells of one actor to another are handled in the order of their changes.",
  "a timer fires once": "A stored timer fires once, unless it is cancelled, replaced or deleted with its actor.",
  "no timer is early": "No timer is earlier than the nodes' estimates of the store's time differ.",
  "a due timer comes first": "A timer is handled before each message that was sent after it was due.",
  "no caller is needed": "Timers and tells are handled although nobody calls their actors, and soon if nothing fails.",
  "a follower sees the stored events": "A follower gets each stored event once and in order, or a reset.",
  "a projection sees the stored events":
    "A projection gets each stored event at least once, in order and without gaps.",
} as const;

/** The cases that the laws let pass, each with the words of its exception in the guarantees. */
export const EXCUSES = {
  "an unknown outcome": 'whose outcome is `"unknown"` may be handled after later ones',
  "a stalled node or link": "former node or the link to it stalls",
  "a call that Cinema retries": "if Cinema resends it",
  "the nodes' estimates of the time differ": "can fire slightly early",
  "a tell or timer whose handler has failed": "A tell or timer whose handler fails is",
} as const;

export type Law = keyof typeof LAWS;
export type Excuse = keyof typeof EXCUSES;
