/**
 * Plain questions for the site's search, each with the URLs of the sections that answer it. The answers are
 * model-labelled.
 *
 * @module
 */

/** The ranking was tuned on these questions, so each must find an answer. */
export const TUNED_QUESTIONS: Readonly<Record<string, RegExp>> = {
  "connect to postgres": /stores\.html#(postgresql|stores)$|tutorial\.html#8-|replicas\.html#replicas/,
  "send a message to an actor":
    /actors\/actors\.html#(write-an-actor|actors-that-talk|actors$)|ask-or-tell|#typed-messages/,
  "get a reply from an actor": /actors\/actors\.html#(write-an-actor|actors-that-talk|actors$)|ask-or-tell/,
  "timeout for a call": /cancel-an-ask|ask-or-tell/,
  "encrypt traffic between nodes": /security\.html#(certificates|shared-keys|replicas|what-you-must-do)$/,
  "does it work on windows": /where-cinema-runs|overview\.html#main-limits/,
  "run on multiple servers": /replicas\.html#replicas|actors\/clusters\.html/,
  "check who is logged in": /#logins|#log-in-with-a-cookie|#who-can-do-what/,
  "getting started": /install\.html#install$|tutorial\.html#tutorial/,
  "survive a restart": /tutorial\.html#tutorial|durable_actors\.html#durable-actors|workflows\.html#workflows/,
  "run a job every night": /workflows\/schedules\.html/,
  "high ram usage": /#memory-grows|capacity\.html#memory/,
  "Run actors on several servers": /actors\/clusters\.html#clusters$/,
  "what if one server dies": /actors\/clusters\.html#when-a-node-fails/,
  "update to a new version": /changelog\.html/,
  "urgent jobs first": /queues\.html#priorities/,
  "Get the key of my actor": /actors_by_key\.html#get-the-key-of-an-actor/,
  "too many keys": /#when-the-heap-is-nearly-full|#idle-timeout-passivation/,
  "ctx.stopping": /reference\/actors\.html#(latereply|drains|the-context-ctx)/,
};

/** These questions show whether the ranking works in general. Do not tune it on them, and add no synonyms for them. */
export const OTHER_QUESTIONS: Readonly<Record<string, RegExp>> = {
  "how do I stop an actor": /actors\/actors\.html#stop-one/,
  "what happens when an actor throws an error": /actors\/supervision\.html/,
  "save the state of an actor to a database":
    /durable_actors\/durable_actors\.html|tutorial\.html#2-|production\/stores\.html/,
  "call an actor from the browser": /web\/live_pages\.html/,
  "wait for a user to approve": /approval-with-a-deadline|workflows\/waiting\.html/,
  "can I use it with express": /inside_your_server\.html#(express|inside)/,
  "limit the number of jobs that run at once": /limit-concurrency|limit-how-many-run/,
  "write a test for a workflow": /development\/testing\.html|tutorial\.html#7-/,
  "why is my workflow stuck": /a-workflow-or-a-job-does-not-finish|production\/repair\.html|repair-a-stuck/,
  "run it in a docker container": /deploy\.html#(docker|deploy$|platforms)/,
  "talk to an actor on another machine": /actors\/remote_actors\.html|actors\/clusters\.html/,
  "get notified when actor dies": /supervision\.html#watch/,
};
