// Ordinary conditions under which server and page are healthy, for both transports, in virtual time. Under each, no
// call is lost, repeated or reordered, and every page is connected at the end. A new condition is a new row.

import { assertEquals, assertLess } from "@std/assert";
import { ActorSystem } from "../../../mod.ts";
import { Entities, MemoryStore } from "../../../src/durable/mod.ts";
import type { CallError } from "../../../src/web/browser/mod.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { HttpNetwork } from "./http_network.ts";
import { host } from "./kinds.ts";
import { poolOf } from "./pool.ts";
import { collect, openGateway, type Page, Site } from "./site.ts";

const HOUR_MS = 3_600_000;

interface LinkOptions {
  readonly kbits: number;
  /** The one-way latency. */
  readonly latencyMs: number;
}

/** A page, and the controls of its network. */
interface Connection {
  readonly page: Page;
  stall(ms: number): void;
  receivedBytes(): number;
}

type Connect = (site: Site, user: string, link: LinkOptions) => Connection;

const TRANSPORTS: Record<string, Connect> = {
  "a WebSocket"(site, user, { kbits, latencyMs }) {
    const { clock } = site;
    const network = { clock, down: kbits, up: kbits, latencyMs, handshakeMs: 6 * latencyMs, stalledUntil: 0 };
    const page = site.page(user, network);
    return {
      page,
      stall(ms) {
        network.stalledUntil = clock.now() + ms;
      },
      receivedBytes: () => page.wires.reduce((sum, wire) => sum + wire.receivedBytes, 0),
    };
  },
  "HTTP"(site, user, { kbits, latencyMs }) {
    const network = Object.assign(new HttpNetwork(site.clock), { latencyMs, uplink: kbits / 8, downlink: kbits / 8 });
    network.replicas = [{ fetch: (request) => site.api.fetch(request) }];
    return {
      page: network.page(user),
      stall(ms) {
        network.stalledUntil = site.clock.now() + ms;
      },
      receivedBytes: () => network.receivedBytes,
    };
  },
};

/** A user who follows a room of their own, and writes numbered lines to it. */
class Writer {
  readonly connection: Connection;
  readonly outcomes: Promise<string>[] = [];
  readonly items: { event?: { text: string } }[];
  readonly #room: ReturnType<Page["at"]>;

  constructor(connection: Connection, key: string) {
    this.connection = connection;
    this.#room = connection.page.at("room", key);
    this.items = collect(this.#room.follow());
  }

  write(): Promise<string> {
    const call = this.#room.send({ type: "say", text: `${this.outcomes.length}` }, { timeout: 60_000 });
    const outcome = call.then(() => "ok", (error: CallError) => error.outcome);
    this.outcomes.push(outcome);
    return outcome;
  }
}

interface Condition {
  readonly pages?: number;
  readonly link?: LinkOptions;
  /** The outcomes other than success that each page must see. */
  readonly failures?: readonly string[];
  /** Plays the condition, once each page has written its first line. */
  play?(site: Site, writers: readonly [Writer, ...Writer[]]): Promise<void>;
}

/** The computer sleeps after a call has left, and before its reply arrives. */
async function sleepDuringCall(site: Site, writer: Writer, ms: number): Promise<void> {
  await site.clock.advance(1_000);
  writer.write();
  await site.clock.advance(1);
  // The network returns 10 s after the computer wakes, by when the page has left its old connection.
  writer.connection.stall(ms + 10_000);
  writer.connection.page.device.sleep(ms);
  await site.clock.advance(ms);
}

const CONDITIONS: Record<string, Condition> = {
  "a deployment after which logins queue for 40 s": {
    pages: 20,
    async play(site, writers) {
      const query = poolOf(site.clock, 2_000);
      let logins = 0;
      const old = site.api;
      site.api = openGateway(site.entities, {
        async authenticate(token) {
          logins++;
          await query();
          return { id: token! };
        },
      });
      for (const writer of writers) writer.write();
      await site.run(old.close());
      await site.clock.advance(45_000);
      assertEquals(logins, writers.length);
    },
  },
  "a night asleep with a reply in flight": {
    play: (site, [writer]) => sleepDuringCall(site, writer, 12 * HOUR_MS),
  },
  "a weekend asleep with a reply in flight": {
    failures: ["unknown"],
    play: (site, [writer]) => sleepDuringCall(site, writer, 48 * HOUR_MS),
  },
  "a busy presence list of 30 KB at 400 kbit/s": {
    link: { kbits: 400, latencyMs: 75 },
    async play(site, [writer]) {
      const others = Array.from({ length: 60 }, (_, n) => site.page(`${n}`.padEnd(500, ".")).at("room", "lobby"));
      const [fastLists] = others.map((room) => collect(room.presence()));
      await site.clock.advance(2_000);
      const lists = collect(writer.connection.page.at("room", "lobby").presence());
      for (const room of others.slice(0, 30)) {
        writer.write();
        await Promise.all([room.setPresence("types" as never), site.clock.advance(200)]);
      }
      await site.clock.advance(2_000);
      assertEquals(lists.at(-1), fastLists!.at(-1));
      assertLess(writer.connection.receivedBytes(), 75_000);
    },
  },
  "a stall of 2 s at 60 calls a second": {
    async play(site, [writer]) {
      const { page, stall } = writer.connection;
      const counts: Promise<unknown>[] = [];
      for (let n = 0; n < 200; n++) {
        if (n === 30) stall(2_000);
        if (n % 20 === 0) writer.write();
        counts.push(page.at("tally", "t").send({ type: "count" }, { ordered: false }).catch((error) => error));
        await site.clock.advance(1_000 / 60);
      }
      assertEquals(new Set(await site.run(Promise.all(counts))), new Set(counts.map((_, n) => n + 1)));
      assertEquals(page.statuses, ["connecting", "connected"]);
    },
  },
  "a round trip of 2 s": { link: { kbits: 400, latencyMs: 1_000 } },
};

for (const [transport, connect] of Object.entries(TRANSPORTS)) {
  for (const [name, condition] of Object.entries(CONDITIONS)) {
    Deno.test(`calls over ${transport} are handled once and in order through ${name}`, async () => {
      const { pages = 1, link = { kbits: 20_000, latencyMs: 20 }, failures = [], play } = condition;
      using _log = recordLog();
      await using site = new Site();
      // The entities have no cluster node, whose gossip would make a weekend slow to simulate.
      await using system = new ActorSystem({ clock: site.clock });
      await using entities = await Entities.open(system, { store: new MemoryStore() });
      host(entities);
      site.entities = entities;
      site.api = openGateway(entities);
      const writers = Array.from({ length: pages }, (_, n) => new Writer(connect(site, `user${n}`, link), `${n}`));
      await site.run(Promise.all(writers.map((writer) => writer.write())));
      await play?.(site, writers as [Writer]);
      await site.run(Promise.all(writers.flatMap((writer) => [writer.write(), writer.write()])));
      await site.clock.advance(5_000);

      for (const { connection: { page }, items, outcomes } of writers) {
        assertEquals(
          {
            lines: items.map(({ event }) => event?.text),
            failures: (await Promise.all(outcomes)).filter((outcome) => outcome !== "ok"),
            status: page.statuses.at(-1),
          },
          { lines: outcomes.map((_, n) => `${n}`), failures: [...failures], status: "connected" },
        );
        page.close();
      }
      await site.run(site.api.close());
    });
  }
}
