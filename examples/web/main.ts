/**
 * Chat rooms with history and presence, and a long answer that streams from a workflow, on SQLite. Open the page in
 * two tabs; then reload one, or kill this program and start it again, in the middle of an answer.
 *
 *     deno task demo:web [port] [file]
 *
 * @module
 */

import { Entities } from "@cinema/cinema/durable";
import { exitIfPortInUse } from "../support/port_in_use.ts";
import { closeServer, listenForStop } from "../support/stopping.ts";
import { Answers } from "./answers.ts";
import { openApi } from "./api.ts";
import { serveFile } from "./files.ts";
import { Log, Room, Rooms } from "./rooms.ts";

const [port = "8000", file = "data/web.db"] = Deno.args;
if (!/^[1-9]\d{0,4}$/.test(port)) {
  console.error("Usage: deno task demo:web [port] [file]");
  Deno.exit(2);
}
exitIfPortInUse(Number(port));

await using entities = await Entities.open(file);
const stopSignal = listenForStop();
entities.host(Rooms, () => new Room(new Log()));
entities.host(Answers);

const api = openApi(entities, ["localhost", "127.0.0.1"].map((host) => new URL(`http://${host}:${port}`).origin));
const server = Deno.serve(
  { hostname: "127.0.0.1", port: Number(port), onListen: () => console.log(`Open http://localhost:${port}/`) },
  (request) => new URL(request.url).pathname.startsWith("/api") ? api.fetch(request) : serveFile(request),
);

await stopSignal;
await api.close(); // answers the open calls; the pages wait for the next start
await closeServer(server);
await entities.close(); // lets a running answer finish
Deno.exit();
