// Lets a test reach the parking of workflows without a large backlog.

import { WorkflowBacklog } from "../../src/workflow/run/backlog.ts";

/** Parks every workflow that waits for its step to start, as a large backlog would, until the result is disposed. */
export function parkAll(): Disposable {
  const { isForced } = WorkflowBacklog;
  WorkflowBacklog.isForced = true;
  return {
    [Symbol.dispose](): void {
      WorkflowBacklog.isForced = isForced;
    },
  };
}
