/**
 * The valid option names of the durable API, with hints for the wrong names that users are likely to try.
 * @module
 */

import type { KnownOptions } from "../base/options/check_options.ts";

type ApiCallName =
  | ("open" | "actor" | "workflow" | "step" | "receive" | "map" | "call" | "start" | "startByRef" | "tell")
  | (
    | "transaction"
    | "skip"
    | "history"
    | "fork"
    | "output"
    | "follow"
    | "subscribe"
    | "atOfStep"
    | "freshStart"
    | "query"
    | "queue"
    | "pauseQueue"
    | "afterQueueOptions"
    | "limits"
    | "groupLimits"
    | "steps"
    | "running"
    | "locate"
    | "schedules"
    | "schedule"
    | "trigger"
  )
  | ("state" | "events" | "rows" | "pending")
  | (
    | "openOn"
    | "at"
    | "keys"
    | "close"
    | "deliver"
    | "wait"
    | "retry"
    | "timer"
    | "tellByActor"
    | "migration"
    | "progress"
  );

const SEND_OPTION_NAMES = ["timeout", "signal"];

const TRIES_HINTS: KnownOptions["instead"] = hintsFor(
  ["retries", "retry", "maxRetries", "attempts", "maxAttempts"],
  () => "tries, which counts the first too",
);

const STEP_OPTIONS: KnownOptions = {
  call: "step()",
  names: ["input", "undo", "tries", "timeout", "backoff", "abortOnCancel"],
  instead: {
    ...TRIES_HINTS,
    ...hintsFor(["args", "arguments"], () => "input"),
    ...hintsFor(["compensate", "rollback"], () => "undo"),
  },
};

/** The valid options of each API call, and the hints for common mistakes. */
export const KNOWN_OPTIONS: Readonly<Record<ApiCallName, KnownOptions>> = {
  open: {
    call: "open() with a path or a URL",
    names: ["listen", "surviveUnhandledRejections", "password"],
    instead: {
      ...hintsFor(["store", "node", "takeOver", "cacheSize"], (name) => `Entities.open(system, { ${name} })`),
      ...hintsFor(["host", "hostname", "port"], () => 'listen: "host:port"'),
    },
    flags: ["surviveUnhandledRejections"],
  },
  openOn: {
    call: "open() with a system",
    names: ["store", "node", "takeOver", "cacheSize"],
    instead: {
      ...hintsFor(["listen", "password"], (name) => `Entities.open(url, { ${name} })`),
      surviveUnhandledRejections: "new ActorSystem({ surviveUnhandledRejections })",
    },
    flags: ["takeOver"],
  },
  at: {
    call: "at()",
    names: ["idempotencyKey"],
    instead: hintsFor(SEND_OPTION_NAMES, (name) => `{ ${name} } in each call`),
  },
  keys: { call: "keys()", names: ["prefix", "after", "limit"] },
  close: { call: "close()", names: ["timeout"] },
  deliver: {
    call: "send(), ask() or cancel() of a workflow's address",
    names: [...SEND_OPTION_NAMES, "early"],
    instead: { idempotencyKey: "entities.at(kind, key, { idempotencyKey })" },
    flags: ["early"],
  },
  wait: { call: "result() or status()", names: SEND_OPTION_NAMES },
  retry: { call: "retry()", names: ["version"] },
  timer: { call: "ctx.runLater()", names: ["name", "tries"], instead: TRIES_HINTS },
  tellByActor: { call: "ctx.tell()", names: ["tries"], instead: TRIES_HINTS },
  migration: {
    call: "A migration",
    names: ["state", "events", "messages", "collections", "rebuild", "keepsIndexes"],
    flags: ["rebuild"],
  },
  progress: { call: "import() or backup()", names: ["signal", "onProgress"] },
  actor: { call: "host() of an actor", names: ["idleTimeout", "handlerTimeout", "migrations", "indexes"] },
  workflow: {
    call: "host() of a workflow",
    names: [
      "strict",
      "version",
      "older",
      "maxSteps",
      "steps",
      "idleTimeout",
      "keep",
      "tags",
      "queue",
      "timeout",
      "rerun",
      "delay",
    ],
    instead: {
      ...hintsFor(
        ["limit", "rate", "group", "groupConcurrency", "groupLimit", "groupRate", "busy", "priority"],
        (name) => `{ queue: { ${name} } }`,
      ),
      ...hintsFor(["cron", "schedule", "timeZone"], () => "entities.schedule(kind, name).set({ cron })"),
      ...hintsFor(
        ["tries", "retries", "retry"],
        () => "the option tries of its steps, or { steps: { tries } } for all",
      ),
      ...hintsFor(["backoff", "around"], (name) => `{ steps: { ${name} } }`),
      concurrency: "{ queue: { limit } } or, for jobs, { queue: { concurrency } }",
    },
  },
  step: STEP_OPTIONS,
  steps: { call: "steps in host()", names: ["tries", "timeout", "backoff", "around"], instead: TRIES_HINTS },
  transaction: {
    call: "transaction()",
    names: STEP_OPTIONS.names,
    instead: {
      ...STEP_OPTIONS.instead,
      ...hintsFor(["isolation", "isolationLevel"], () => "a function as the database, which begins the transaction"),
    },
  },
  map: { call: "map()", names: ["concurrency"], instead: hintsFor(["limit", "parallel"], () => "concurrency") },
  receive: { call: "receive()", names: ["timeout", "match"] },
  call: {
    call: "call()",
    names: ["undo", "timeout"],
    instead: hintsFor(
      ["tries", "retries", "retry"],
      () => "the option tries of the child's steps, or a new key each time",
    ),
  },
  start: { call: "start()", names: [], instead: { timeout: "the timeout of the kind, or call()", undo: "call()" } },
  startByRef: {
    call: "start() of a workflow's address",
    names: ["timeout", "signal"],
    instead: {
      ...hintsFor(
        ["delay", "startAt", "runAt"],
        () => "sleep() at the beginning of the workflow, or { delay } in host()",
      ),
      ...hintsFor(["priority", "group"], (name) => `{ queue: { ${name} } } in host()`),
      cron: "entities.schedule(kind, name).set({ cron })",
      tags: "{ tags: (input) => tags } in host()",
      idempotencyKey: "entities.at(kind, key, { idempotencyKey })",
    },
  },
  tell: { call: "tell() of a workflow", names: [] },
  skip: { call: "skip()", names: ["isUndo"], flags: ["isUndo"] },
  history: { call: "history()", names: ["from", "limit", ...SEND_OPTION_NAMES] },
  fork: { call: "fork()", names: ["from"], instead: hintsFor(["step", "at", "startStep"], () => "from") },
  output: { call: "output()", names: ["after", "signal"] },
  follow: { call: "follow()", names: ["after", "last", "signal"] },
  subscribe: { call: "subscribe()", names: ["signal"] },
  atOfStep: { call: "A step's at()", names: [], instead: { idempotencyKey: "entities.at() for a key of your own" } },
  freshStart: { call: "ctx.start()", names: ["input", "reply"] },
  query: { call: "query()", names: SEND_OPTION_NAMES },
  queue: { call: "queue()", names: [...SEND_OPTION_NAMES, "group"] },
  pauseQueue: { call: "pauseQueue()", names: ["until", ...SEND_OPTION_NAMES, "group"] },
  afterQueueOptions: {
    call: "The third argument of pauseQueue() or resumeQueue()",
    names: [],
    instead: { group: "{ group } as the second" },
  },
  limits: {
    call: "limitQueue()",
    names: ["concurrency", "limit", "rate", "groupLimit", "groupRate", "groupConcurrency"],
    instead: { group: "limitQueue(kind, limits, { group })" },
  },
  groupLimits: {
    call: "limitQueue() of a group",
    names: ["groupLimit", "groupRate", "groupConcurrency"],
    instead: { concurrency: "groupConcurrency", limit: "groupLimit", rate: "groupRate" },
  },
  running: {
    call: "running()",
    names: ["prefix", "after", "limit", ...SEND_OPTION_NAMES],
    instead: { key: "locate(kind, key)" },
  },
  locate: { call: "locate()", names: SEND_OPTION_NAMES },
  schedules: { call: "schedules()", names: ["prefix", "after", "limit"] },
  schedule: { call: "This call of a schedule", names: SEND_OPTION_NAMES },
  trigger: { call: "trigger()", names: ["idempotencyKey", ...SEND_OPTION_NAMES] },
  // `total` is accepted so that an item of a result's `omitted` list can be passed back as the options.
  state: { call: "state()", names: ["path", "from", "maxLength", "total"] },
  events: { call: "events()", names: ["after", "limit"] },
  rows: { call: "rows()", names: ["after", "limit"] },
  pending: { call: "pending()", names: ["limit"] },
};

function hintsFor(names: readonly string[], advice: (name: string) => string): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, advice(name)]));
}
