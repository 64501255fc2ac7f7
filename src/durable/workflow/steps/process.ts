/**
 * What the steps of all kinds of workflow share.
 * @module
 */

import { Semaphore } from "../../../internal/waiting/semaphore.ts";
import type { EventLoop } from "../../host/event_loop.ts";

/** What all workflows of one `Entities` share. */
export class WorkflowProcess {
  /** Runs the steps that may have crashed a process one at a time. */
  readonly quarantine: Semaphore = new Semaphore(1);
  /** Whether it is about to close, and only waits for the steps that are running. */
  isDraining = false;
  /** Whether the program has closed it without giving its steps time to end. */
  isClosedAtOnce = false;
  readonly eventLoop: EventLoop;

  constructor(eventLoop: EventLoop) {
    this.eventLoop = eventLoop;
  }
}
