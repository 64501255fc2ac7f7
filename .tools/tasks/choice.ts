/**
 * What a task such as `deno task soak` lets you choose by its first argument.
 *
 * @module
 */

/** One thing that a task can run. */
export interface Choice {
  readonly description: string;
  /** The arguments of `deno`, separated by spaces, for each command in turn. The last one also gets the user's. */
  readonly commands: readonly string[];
}

/** The choices of a task, by their names. */
export type Choices = Readonly<Record<string, Choice>>;

/** Runs a program with the clients of PostgreSQL, which have a configuration and a lock of their own. */
export const POSTGRES = "run --quiet --allow-all --config tests/postgres/deno.json";
