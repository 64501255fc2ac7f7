/**
 * The options of the calls of durable actors and workflows, with the names that users are likely to try.
 * @module
 */

import type { KnownOptions } from "../internal/check_options.ts";

/** By call. */
export const OPTIONS: Readonly<
  Record<"actor" | "workflow" | "step" | "receive" | "call" | "start" | "tell" | "startByRef", KnownOptions>
> = {
  actor: { call: "host() of an actor", names: ["idleTimeout", "migrations"] },
  workflow: {
    call: "host() of a workflow",
    names: ["version", "older", "maxSteps", "idleTimeout", "keep", "queue", "timeout"],
    instead: {
      ...each(["limit", "rate", "group", "groupLimit", "busy", "priority"], (name) => `{ queue: { ${name} } }`),
      ...each(["cron", "schedule", "timeZone"], () => "entities.schedule(kind, name).set({ cron })"),
      ...each(["tries", "retries", "retry"], () => "the option tries of its steps"),
      concurrency: "{ queue: { limit } }",
    },
  },
  step: {
    call: "step()",
    names: ["undo", "tries", "timeout", "backoff", "abortOnCancel"],
    instead: {
      ...each(["retries", "retry", "maxRetries", "attempts", "maxAttempts"], () => "tries, which counts the first too"),
      ...each(["compensate", "rollback"], () => "undo"),
    },
  },
  receive: { call: "receive()", names: ["timeout", "match"] },
  call: {
    call: "call()",
    names: ["undo", "timeout"],
    instead: each(["tries", "retries", "retry"], () => "the option tries of the child's steps, or a new key each time"),
  },
  start: { call: "start()", names: [], instead: { timeout: "the timeout of the kind, or call()", undo: "call()" } },
  startByRef: {
    call: "start() of a workflow's address",
    names: ["timeout", "signal"],
    instead: {
      ...each(["delay", "startAt", "runAt"], () => "sleep() at the beginning of the workflow"),
      ...each(["priority", "group"], (name) => `{ queue: { ${name} } } in host()`),
      cron: "entities.schedule(kind, name).set({ cron })",
      idempotencyKey: "entities.at(kind, key, { idempotencyKey })",
    },
  },
  tell: { call: "tell() of a workflow", names: [] },
};

function each(names: readonly string[], advice: (name: string) => string): Record<string, string> {
  return Object.fromEntries(names.map((name) => [name, advice(name)]));
}
