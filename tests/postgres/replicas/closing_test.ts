// Neither the database nor another replica can hold up `close()`. The bound on real time is what is promised here.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { posixTest } from "../../support/posix.ts";
import { until } from "../../support/patience.ts";
import { Replica } from "./process.ts";

interface Scene {
  readonly server: PostgresServer;
  /** Leads the replica that closes to the server. */
  readonly relay: Relay;
  readonly peer: Replica;
}

const HAS_SILENT_LEASE =
  "select exists (select from cinema.node where now() - heard_at between interval '1.5 s' and interval '10 s')";

const STATES: Record<string, { enter(scene: Scene): unknown; leave?(scene: Scene): unknown; givesUp?: boolean }> = {
  "a healthy database": { enter() {}, givesUp: false },
  // Over the tunnel, the moves take more than the last second of the close.
  "a slow database": { enter: ({ relay }) => relay.latencyMs = 150 },
  "a stopped database": { enter: ({ server }) => server.stop(), leave: ({ server }) => server.run(), givesUp: true },
  "a black-holed database": {
    enter({ relay }) {
      relay.hangsConnects = true;
      relay.silence();
    },
    givesUp: true,
  },
  "a frozen peer": { enter: ({ peer }) => peer.signal("SIGSTOP"), leave: ({ peer }) => peer.kill(), givesUp: true },
  // Over TCP its port is found closed at once.
  "a killed peer": { enter: ({ peer }) => peer.kill() },
};

for (const [way, listen] of [["TCP", "127.0.0.1:0"], ["the tunnel", false]] as const) {
  for (const [state, { enter, leave, givesUp }] of Object.entries(STATES)) {
    posixTest(`close() with a 2 s timeout returns within 5 s with ${state}, over ${way}`, "SIGSTOP", async () => {
      await using server = await PostgresServer.start();
      await using relay = new Relay(server.url);
      await using replica = await Replica.start({ url: relay.url, listen, hasStep: true });
      await using peer = await Replica.start({ url: server.url, listen });
      await until(async () => {
        assert((await replica.add()).every((total) => typeof total === "number"));
        return (await peer.events()).includes("shard-taken");
      }, "The peer has shards");
      const before = await replica.add() as number[];
      await enter({ server, relay, peer });

      const { ms, replies, codes } = await replica.close();
      const closedAt = performance.now();
      await replica.stop();
      const exitMs = performance.now() - closedAt;
      assert(ms + exitMs < 5_000, `It has closed in ${ms} ms, and exited ${exitMs} ms later`);
      const giveUps = codes.filter((code) => code === "close-gave-up").length;
      assert(givesUp === undefined ? giveUps <= 1 : giveUps === Number(givesUp), `${codes}`);

      await leave?.({ server, relay, peer });
      await using next = await Replica.start({ url: server.url, listen });
      await until(async () => !await server.value(HAS_SILENT_LEASE), "Only living replicas have a lease");
      const after = await next.add();
      for (const [key, reply] of replies.entries()) {
        const added = Number(after[key]) - before[key]! - 1;
        if (typeof reply === "number") assertEquals(added, 1);
        else assertMatch(`${added} ${reply}`, /^(0 not-delivered|[01] unknown):/);
      }
    });
  }
}
