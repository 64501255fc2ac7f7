/**
 * What the gateway gets of durable actors besides their public names. It is apart from `src/spi.ts`, so that programs
 * without durable actors do not load it.
 * @module
 */
export { isKeyConflict, textHash } from "./actor/answers.ts";
export { KeyedRef } from "./entity_ref.ts";
export { isRefusedRepeat } from "./host/living_actors.ts";
export { type EntitiesInternals, internalsOf } from "./internals.ts";
export { checkKey } from "./kind.ts";
