import type { Frozen } from "../../src/durable/mod.ts";
import type { QueuedJob } from "../../src/durable/queue/queued_job.ts";
import type { JobGroup } from "../../src/durable/queue/queued_jobs.ts";
import { same, types } from "./support.ts";

types("no part of a queue's rows can be changed in place, which their cache relies on", () => {
  same<QueuedJob, Frozen<QueuedJob>>(true);
  same<JobGroup, Frozen<JobGroup>>(true);
});
