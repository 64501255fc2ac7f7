/**
 * Warnings about the code of a workflow that runs, but may not do what its author meant.
 * @module
 */

/** The content of a `"warning"` event. */
export interface Warning {
  /** What has happened, and the remedy. */
  readonly text: string;
  /** If given, a process reports only the first warning of this topic for each kind of workflow. */
  readonly topic?: string | undefined;
  /** Whether the warning concerns the code in general, so that replays report it too. Requires a topic. */
  readonly isAboutCode?: true | undefined;
  /** Whether the warning is only advice, and does not count as a failure. */
  readonly isAdvice?: true | undefined;
}

/** The topics that a kind of workflow has been warned of in this process. */
export class WarnedTopics {
  readonly #topics: Set<string> = new Set();

  /** Returns whether to report the warning, and suppresses later warnings with the same topic. */
  admit({ topic }: Warning): boolean {
    if (topic === undefined) return true;
    if (this.#topics.has(topic)) return false;
    this.#topics.add(topic);
    return true;
  }
}
