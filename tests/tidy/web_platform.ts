// Stands in for `src/durable/opening/platform.ts` where the entities are checked with only the web's libraries.

import type { OpenReplica } from "../../src/durable/opening/parts.ts";
import type { EntityNode } from "../../src/durable/sharding/peers.ts";
import type { Store } from "../../src/durable/store/store.ts";

export type ClusterNode = EntityNode;
export declare const SqliteStore: { open(path: string): Promise<Store> };
export declare function loadReplica(): Promise<OpenReplica>;
export declare function absolutePath(path: string): string;
export declare function isNextBuild(): boolean;
