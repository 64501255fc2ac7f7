// Importing this makes a `MemoryStore` audit and forget the library's own actors too, such as journals and queues.

import { HostedKind } from "../../src/durable/actor/hosted_kind.ts";

HostedKind.checksBuiltIns = true;
