/**
 * The stages of `entities.close()`, in their order. The timeout gives one deadline, which all of them share.
 *
 * | stage         | waits for                                           | is bounded by                       |
 * | ------------- | --------------------------------------------------- | ----------------------------------- |
 * | 0 own actors  | the work of the program's ordinary actors           | half of the timeout, or 5 s         |
 * | 1 work        | running steps and async handlers                    | the deadline                        |
 * | 2 projections | their current batches, which may still call actors  | 5 s; 0.5 s before a move            |
 * | 3a by key     | their mailboxes and hooks; see `keyed/actors/retiring.ts`   | the deadline, or 10 s; at least 3 s |
 * | 3b durable    | their mailboxes; before a move, a pause of handlers | stop and handler timeouts; progress |
 * | 4 shards      | the last commit, the release, forwarded messages    | progress                            |
 * | 5 lease       | its end in the store                                | progress                            |
 * | 6 messages    | those that are queued for other nodes               | 1 s; 5 s for each released tell     |
 * | 7 records     | the releases of kinds that were just hosted         | progress                            |
 * | 8 node        | the goodbye to other nodes, and their open requests | a second after the deadline; 10 s   |
 * | 9 store       | the last packets, open statements, the client       | progress                            |
 * | 10 system     | the program's own actors, which stage 3 may call    | stop timeouts; 10 s                 |
 *
 * `EntityRouter.close` runs stages 2 to 6, and each shard goes through 3b and 4 independently. Stages 8 to 10 close the
 * resources that `open` created from a path or a URL; see `src/entities/replica/replica.ts` for PostgreSQL. A kind of
 * actors by key that no other node can take stays open for the durable actors, and closes after their stage 4.
 *
 * "Progress" refers to `keyed/close_deadline.ts`: after the deadline, one second without progress ends the wait, with
 * the same effect as a crash. This does not apply to SQLite, which waits for nothing outside the process.
 *
 * User code keeps its stop timeouts, each of which starts when its actor is asked to stop. If code hangs in several
 * stages, those waits therefore add up.
 * @module
 */

import { SHUTDOWN_TIMEOUT_MS } from "../../base/limits.ts";
import type { KeyedCore } from "./core.ts";
import { finishOwnActors } from "./own_actors.ts";
import type { ActorSystem } from "../../actor/system.ts";

export interface ShutdownOptions {
  /** If undefined, running steps are not awaited, and waits for the store and other nodes have no extra deadline. */
  readonly timeoutMs: number | undefined;
  /** The node, the store and the system, if they are to be closed too. */
  readonly parts?: Pick<AsyncDisposableStack, "disposeAsync"> | undefined;
}

/** Runs all stages of the shutdown, in the order of the table above. */
export async function closeInStages(core: KeyedCore, { timeoutMs, parts }: ShutdownOptions): Promise<void> {
  const { deadline } = core;
  if (timeoutMs !== undefined) deadline.start(timeoutMs);
  try {
    const finishing = finishOwnActors(core.system, (timeoutMs ?? SHUTDOWN_TIMEOUT_MS) / 2);
    if (finishing !== undefined) {
      core.ownActors = "finishing";
      core.ownActors = await finishing ? "finished" : "unfinished";
    }
    await core.closeActors(!timeoutMs ? undefined : finishing === undefined ? timeoutMs : deadline.leftMs);
  } finally {
    await Promise.resolve(parts?.disposeAsync()).finally(() => deadline.end());
  }
}

/** How long entities that own their system wait for running work at close. Most platforms allow 10 to 30 s. */
export const CLOSING_STEPS_MS = 10_000;

/** Shuts down the system that `open` has created. A backlog that has had its time must not run after the close. */
export async function closeOwnSystem(system: ActorSystem, core: KeyedCore | undefined): Promise<void> {
  await (core?.ownActors === "unfinished" ? system.shutdown({ drain: false }) : system[Symbol.asyncDispose]());
}
