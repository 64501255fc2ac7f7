// A service for the command line to talk to. It prints the URL of its observer.

import process from "node:process";
import { registerClass } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import { serveObserver } from "@cinema/cinema/observer";

class Money {
  cents = 250n;
}
registerClass("Money", Money, { encode: ({ cents }) => cents, decode: () => new Money() });

const entities = await Entities.open(process.argv[2]!);
entities.host(workflow<string, unknown, { type: "paid" }>("order"), async (text, { receive }) => {
  await receive("paid");
  return { text, total: new Money(), at: new Date(0) };
});
await serveObserver(entities, { admin: true });
