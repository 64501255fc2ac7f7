/**
 * Warnings about the code of a workflow that runs, but may not do what its author meant.
 * @module
 */

/** What becomes the event `"warning"`. */
export interface Warning {
  /** What has happened, and the remedy. */
  readonly text: string;
  /** If given, a process reports only the first warning of this topic for each kind of workflow. */
  readonly topic?: string | undefined;
  /** Whether it is about the code and not about one event, so that a replay reports it too. It needs a topic. */
  readonly isAboutCode?: true | undefined;
  /** Whether nothing has gone wrong, so that it does not count as a failure. */
  readonly isAdvice?: true | undefined;
}

/** The topics that a kind of workflow has been warned of in this process. */
export class WarnedTopics {
  readonly #topics: Set<string> = new Set();

  /** Whether the warning is to be reported. After that, no other warning of its topic is. */
  admit({ topic }: Warning): boolean {
    if (topic === undefined) return true;
    if (this.#topics.has(topic)) return false;
    this.#topics.add(topic);
    return true;
  }
}
