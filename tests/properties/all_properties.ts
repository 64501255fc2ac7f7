import { ACCOUNTING } from "./accounting.ts";
import { CLUSTER_MESSAGES } from "./cluster_messages.ts";
import { CONVERGENCE } from "./convergence.ts";
import { DIRECTORY } from "./directory.ts";
import { FRAMES } from "./frames.ts";
import { FULL_TREES } from "./full_trees.ts";
import { GATEWAY } from "./gateway.ts";
import { MAILBOX } from "./mailbox.ts";
import { MEMBERSHIP } from "./membership.ts";
import { PLACEMENT } from "./placement.ts";
import type { Property } from "./property.ts";
import { withLowMemory, withRarePaths } from "./rare_paths/force.ts";
import { ROOMS } from "./rooms.ts";
import { SESSIONS } from "./sessions.ts";
import { SHARED_STORE } from "./shared_store.ts";
import { SUPERVISION } from "./supervision.ts";
import { PARKED_WORKFLOWS, WORKFLOWS } from "./workflows.ts";

/** Every law, by the part of the system that it is about. */
export const ALL_PROPERTIES: Readonly<Record<string, readonly Property[]>> = {
  mailbox: MAILBOX,
  supervision: [...SUPERVISION, FULL_TREES],
  accounting: ACCOUNTING,
  frames: FRAMES,
  gateway: GATEWAY,
  rooms: ROOMS,
  sessions: SESSIONS,
  "cluster messages": CLUSTER_MESSAGES,
  membership: MEMBERSHIP,
  convergence: CONVERGENCE,
  directory: DIRECTORY,
  placement: PLACEMENT,
  workflows: WORKFLOWS,
  parked: PARKED_WORKFLOWS,
  "shared store": [SHARED_STORE],
  "rare paths": [...WORKFLOWS.map(withRarePaths), withLowMemory(SHARED_STORE)],
};
