// A workflow with a queue, on SQLite.

import { Entities, workflow } from "@cinema/cinema/durable";

const Doubles = workflow("double", (n: number, { step }) => step("double", () => 2 * n));

await using entities = await Entities.open("workflows.db");
entities.host(Doubles, { queue: { limit: 1 } });
const double = entities.at(Doubles, "one");
await double.start(1);
console.log(await double.result());
