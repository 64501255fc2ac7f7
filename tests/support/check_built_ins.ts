// Importing this extends the audits and simulated crashes of `MemoryStore` to built-in actors, such as queues.

import { HostedKind } from "../../src/durable/actor/hosted_kind.ts";

HostedKind.checksBuiltIns = true;
