/**
 * The web demo as one node of a cluster on PostgreSQL. It prints its port and its address, and shuts down in order when
 * its input ends.
 *
 * @module
 */

import postgres from "postgres";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { Answers } from "../../../examples/web/answers.ts";
import { openApi } from "../../../examples/web/api.ts";
import { serveFile } from "../../../examples/web/files.ts";
import { Log, Room, Rooms } from "../../../examples/web/rooms.ts";
import { upgradeOnDeno } from "../../support/deno_upgrade.ts";

const [database = "", origin = "", id = "", ...seeds] = Deno.args;
{
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using store = await PostgresStore.open(postgres(database, { onnotice: () => {} }));
  await using node = new ClusterNode(id, "127.0.0.1:0");
  await node.join(seeds);
  await using entities = await Entities.open(system, { store, node });
  entities.host(Rooms, () => new Room(new Log()));
  entities.host(Answers);
  const api = openApi(entities, [origin]);
  Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen: ({ port }) => console.log(port, node.addr) },
    (request) =>
      new URL(request.url).pathname.startsWith("/api") ? api.fetch(request, upgradeOnDeno) : serveFile(request),
  );
  await Deno.stdin.readable.pipeTo(new WritableStream());
  await api.close();
}
Deno.exit();
