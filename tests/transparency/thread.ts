/**
 * Two threads, which host the actors of the programs.
 * @module
 */

import { type ThreadModule, threadModule } from "@cinema/cinema/threads";
import { serve } from "./stage.ts";

export const Hosts: ThreadModule = threadModule(import.meta.url, ({ system, node }) => {
  serve(system, node, [node.id === "thread-1" ? "there" : "elsewhere"]);
});
