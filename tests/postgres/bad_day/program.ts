/**
 * The application of the soak `bad-day`: it accepts jobs over HTTP, and each job calls a service.
 *
 * @module
 */

import { type MessageError, setLogger } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { durableStoresOf } from "../../../src/entities/inspection/inspection.ts";

const [url = "", service = "", release = ""] = Deno.args;
const CLOSE_MS = 5_000;

const Jobs = workflow("job", async (text: string, { key, step }) => {
  const body = await step("prepare", () => text.toUpperCase());
  if (release === "bad") throw new TypeError("This release has a bug");
  await step("deliver", async ({ signal }) => {
    try {
      const { ok } = await fetch(`${service}/${key}`, { method: "POST", body, signal });
      if (!ok) throw new Error("The service is down");
    } finally {
      if (signal.aborted) console.log(`aborted ${key} ${signal.reason}`);
    }
  }, { backoff: () => 10_000 });
});

setLogger(({ code, message }) => console.log(`${code} ${message.split("\n")[0]}`));
const entities = await Entities.open(url, { listen: Deno.env.get("LISTEN") === "false" ? false : "127.0.0.1:0" });
entities.host(Jobs, { maxSteps: 100 });
const page = observer(entities.system);
// A lost shard explains aborted steps. Reading `entities.events` would silence the log.
durableStoresOf(entities.system).listen((event) => {
  if (event.kind === "shard-lost") console.log(`${event.kind} ${event.error}`);
});

function start(key: string): Promise<string> {
  return entities.at(Jobs, key).start("x".repeat(200)).then(() => "accepted", ({ outcome }: MessageError) => outcome);
}

const server = Deno.serve(
  { hostname: "127.0.0.1", port: 0, onListen: ({ port }) => console.log(`ready http://127.0.0.1:${port}`) },
  async (request, info) => {
    if (request.method === "GET") return page(request, info);
    return Response.json(await Promise.all((await request.json()).map(start)));
  },
);

// The input also ends if the soak dies.
await Array.fromAsync(Deno.stdin.readable);
page[Symbol.dispose]();
await server.shutdown();
await entities.close({ timeout: CLOSE_MS });
