// A serverless function that keeps a Caller. Each line of its input is a request, with the key of a tell.

import { Caller } from "@cinema/cinema/durable";
import { toLines } from "../../support/to_lines.ts";
import { CLIENTS, postgresJs } from "../clients.ts";
import { Notes } from "./notes.ts";

const [client, url, schema] = Deno.args as [string, string, string];
const own = client === "npm:postgres" ? postgresJs(url, { prepare: false }) : CLIENTS[client]?.(url);
const caller = await Caller.open(own?.client ?? url, { schema });
const tell = (key: string): Promise<void> => caller.tell(Notes, key, { type: "note" });

for await (const key of toLines(Deno.stdin.readable)) {
  if (key === "warm") {
    // The application's own queries fill a shared pool with more connections than the Caller would open.
    await Promise.all(Array.from({ length: 5 }, () => own?.run("select pg_sleep(0.1)") ?? tell(key)));
  }
  console.log(`${key}: ${await tell(key).then(() => "stored", String)}`);
}
