/**
 * The id of an actor by key, which is its kind and its key.
 * @module
 */

/** The entity id of an actor. The name of a kind has no "/", so that two actors never share an id. */
export function entityIdOf(kind: string, key: string): string {
  return `${kind}/${key}`;
}

/** Extracts the kind from an entity id (`kind/key`). */
export function kindOf(entityId: string): string {
  return entityId.slice(0, entityId.indexOf("/"));
}

/** Extracts the key from an entity id (`kind/key`). */
export function keyOf(entityId: string): string {
  return entityId.slice(entityId.indexOf("/") + 1);
}
