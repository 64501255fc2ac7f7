/**
 * Finds the code that a topic carries. It is the only file of this folder that every program with entities bundles.
 * @module
 */

import type { TopicEngine } from "./engine.ts";

/** The engine of a topic; undefined for any other value. */
export function topicEngineIn(value: unknown): TopicEngine | undefined {
  const engine = (value as { readonly "~topic"?: TopicEngine } | undefined)?.["~topic"];
  // The value may be a user's data, which can have that field but no function.
  return typeof engine?.send === "function" ? engine : undefined;
}

/** The engine of a topic. Throws for any other value. */
export function topicEngineOf(topic: unknown): TopicEngine {
  const engine = topicEngineIn(topic);
  if (engine === undefined) throw new TypeError("The first argument must be a topic: declare one with topic()");
  return engine;
}
