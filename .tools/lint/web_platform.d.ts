// Stands in for the server's platform while the entities are type-checked without the types of Deno.
import type { Platform } from "../../src/entities/opening/platform.ts";

export declare const platform: Platform;
