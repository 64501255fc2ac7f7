/**
 * What the soak test of queues and its nodes share.
 *
 * @module
 */

import { type Workflow, workflow } from "@cinema/cinema/durable";

/** The slots under each option, few enough to be filled. */
export const SLOTS = { limit: 40, concurrency: 10 };
export const GROUP_LIMIT = 6;
/** How many children a root calls. */
export const CHILDREN = 2;

interface Tree {
  readonly tenant: number;
  readonly isRoot: boolean;
}

/** Roots and children share one queue. The result is the size of the tree. */
export const Trees: Workflow<Tree, number> = workflow<Tree, number>("tree");
