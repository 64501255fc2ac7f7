// Actors of a store that several processes share, while one of them is killed and another one shuts down.

import { assert, assertEquals } from "@std/assert";
import { ActorSystem, MessageError } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities } from "@cinema/cinema/durable";
import { Program } from "../support/program.ts";
import { inStore, serverUrl } from "./clients.ts";
import { Counters } from "./counters.ts";
import { HANG_MS, until } from "../support/patience.ts";

const CLIENTS = 8;
const PROGRAM = "tests/postgres/cluster_process.ts";
const CONFIG = ["--quiet", "--no-check", "--allow-all", "--config", "tests/postgres/deno.json"];

/** How many keys each client uses in turn. */
const KEYS = 20;

/** Counts on a few keys until it is told to end, and compares each answer with what it knows. */
class Client {
  readonly problems: string[] = [];
  calls = 0;
  unknown = 0;
  isOver = false;

  async run(entities: Entities, name: number): Promise<void> {
    const counts = new Map<string, { known: number; unknown: number }>();
    for (let n = 0; !this.isOver; n++) {
      const key = `${name} ${n % KEYS}`;
      const count = counts.get(key) ?? { known: 0, unknown: 0 };
      counts.set(key, count);
      try {
        const answer = await entities.at(Counters, key).send({ type: "add" }, { timeout: HANG_MS });
        const most = count.known + 1 + count.unknown;
        if (answer <= count.known || answer > most) this.problems.push(`${key}: ${answer} after ${count.known}`);
        count.known = answer;
        count.unknown = 0;
      } catch (error) {
        if (!(error instanceof MessageError && error.outcome === "unknown")) this.problems.push(`${key}: ${error}`);
        count.unknown++;
        this.unknown++;
      }
      this.calls++;
    }
  }
}

Deno.test("no answered change is lost when a process of a cluster is killed, and none fails when one shuts down", () =>
  inStore(async ({ store, schema }) => {
    await using system = new ActorSystem();
    await using node = new ClusterNode("client", "127.0.0.1:0");
    await node.join([]);
    await using entities = await Entities.open(system, { store, node });
    const start = (id: string) => new Program(...CONFIG, PROGRAM, serverUrl(), schema, id, node.addr);
    await using first = start("first");
    await using second = start("second");
    await using third = start("third");
    await Promise.all([first, second, third].map((host) => host.until("127.0.0.1:")));
    const clients = Array.from({ length: CLIENTS }, () => new Client());
    const running = Promise.all(clients.map((client, name) => client.run(entities, name)));
    const failures = () => clients.reduce((sum, { unknown }) => sum + unknown, 0);
    const everyKeyCalled = async () => {
      const goals = clients.map(({ calls }) => calls + KEYS + 1);
      await until(() => clients.every(({ calls }, at) => calls >= goals[at]!));
    };

    await everyKeyCalled();
    await second.type("end");
    assertEquals((await second.ended()).code, 0);
    assertEquals(failures(), 0, "a node that shuts down hands over first");
    third.signal("SIGKILL");
    await everyKeyCalled();
    for (const client of clients) client.isOver = true;
    await running;
    assertEquals(clients.flatMap(({ problems }) => problems), []);
    assert(failures() <= CLIENTS, "only what was under way is unknown");
  }));
