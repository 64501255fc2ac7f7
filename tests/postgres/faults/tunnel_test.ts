// Three replicas with `listen: false` under load, while their server, their connections and they themselves fail.

import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { whyNoServer } from "../../../.tools/postgres/binaries.ts";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { isLong } from "../clients.ts";
import { KEYS, Replica } from "../replicas/process.ts";
import { until } from "../../support/patience.ts";

const ignore = !isLong || whyNoServer() !== undefined;

/** Longer than a lease, a statement and a silent connection last. */
const LONG_MS = 20_000;

/** The totals that the counters have confirmed. */
class Books {
  failures = 0;
  readonly #totals = KEYS.map(() => ({ confirmed: 0, unknown: 0 }));

  /** Adds 1 to each counter. Throws if a confirmed change is lost or doubled, and returns whether all have answered. */
  async add(replica: Replica): Promise<boolean> {
    const before = this.failures;
    for (const [at, result] of (await replica.add()).entries()) {
      const total = this.#totals[at]!;
      if (typeof result === "number") {
        const surplus = result - total.confirmed - 1;
        assert(surplus >= 0 && surplus <= total.unknown, `${result} after ${JSON.stringify(total)}`);
        this.#totals[at] = { confirmed: result, unknown: total.unknown - surplus };
      } else {
        this.failures++;
        if (!result.startsWith("not-delivered")) total.unknown++;
      }
    }
    return this.failures === before;
  }
}

Deno.test("Replicas with listen: false recover from faults and lose no acknowledged change", { ignore }, async (t) => {
  await using stack = new AsyncDisposableStack();
  let server = stack.use(await PostgresServer.start());
  const relay = stack.use(new Relay(server.url));
  const start = async () => stack.use(await Replica.start({ url: relay.url, listen: false }));
  const replicas = await Promise.all([1, 2, 3].map(start));
  const books = new Books();

  const survive = (what: string, fault: () => unknown) =>
    t.step(what, async () => {
      books.failures = 0;
      let endedAt: number | undefined;
      const load = async () => {
        while (endedAt === undefined) await books.add(replicas[0]!).then(() => delay(20));
      };
      await Promise.all([load(), delay(1_000).then(fault).finally(() => endedAt = performance.now())]);
      for (const replica of replicas) {
        await until(async () => (await replica.members()).length === replicas.length, "All are members");
        await until(() => books.add(replica), "All counters answer");
      }
      console.log(`${books.failures} calls failed; healed after ${Math.round(performance.now() - endedAt!)} ms`);
    });
  const restart = (how: "in order" | "crash", ms: number) => async () => {
    await server.stop(how);
    await delay(ms);
    await server.run();
  };

  await survive("when their connections are cut", () => relay.disconnect());
  await survive("when rows are damaged", async () => {
    for (let n = 0; n < 5; n++) await server.value("update cinema.packet set body = reverse(body)");
  });
  await survive("when the server restarts", restart("in order", 0));
  await survive("when it crashes", restart("crash", 0));
  await survive("when it stays away", restart("crash", LONG_MS));
  await survive("when it fails over, and the old connections fall silent", async () => {
    const standby = stack.use(await server.replica());
    await server.setSynchronous(true);
    relay.silence();
    await server.stop("crash");
    await standby.promote();
    relay.target = (server = standby).url;
  });
  await survive("when one is frozen", async () => {
    replicas[1]!.signal("SIGSTOP");
    await delay(LONG_MS);
    replicas[1]!.signal("SIGCONT");
  });
  await survive("when one is killed", () => replicas.pop()!.kill());
  assertEquals(
    await server.value("select count(*)::int from cinema.packet where sent_at < now() - interval '90 s'"),
    0,
  );
  for (const replica of replicas) await replica.stop();
});
