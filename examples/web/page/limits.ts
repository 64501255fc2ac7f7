/**
 * The limits that the server enforces. The page knows them too, so that it can check a text before it sends it.
 *
 * @module
 */

export const ROOM_NAMES: readonly string[] = ["lobby", "films", "music"];
export const TEXT_LENGTH_MAX = 2_000;
