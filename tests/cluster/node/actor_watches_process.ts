// Drops all but one of many watch targets, and prints what is left of them. It needs `--v8-flags=--expose-gc`.

import { delay } from "@std/async";
import { ActorWatches } from "../../../cluster/node/actor_watches.ts";

declare function gc(): void;

const watches = new ActorWatches({ lookup: () => undefined, hosts: () => [], lastReplies: () => undefined });
for (let key = 0; key < 1_000; key++) watches.watchable("bank", `key ${key}`);
const kept = watches.watchable("bank", "kept");
const before = watches.size;
for (let round = 0; round < 200 && watches.size > 10; round++) {
  gc();
  await delay(10);
}
console.log(JSON.stringify({ before, after: watches.size, isKept: watches.watchable("bank", "kept") === kept }));
