/**
 * Two threads, which host the actors of the programs.
 * @module
 */

import { Entities } from "@cinema/cinema/durable";
import { type ThreadModule, threadModule } from "@cinema/cinema/threads";
import { hostByKey } from "./keyed_stage.ts";
import { serve } from "./stage.ts";
import "../support/dirty_buffers.ts";

export const Hosts: ThreadModule = threadModule(import.meta.url, async ({ system, node, use }) => {
  const host = node.id === "thread-1" ? "there" : "elsewhere";
  serve(system, node, [host]);
  hostByKey(use(await Entities.open(system, { node })), host);
});
