// A backlog of stored tells whose deliveries time out, while its senders move, its server fails over, and its receiver
// is killed. It takes about three minutes, because each of these must meet tells that have waited 30 s.

import { assertEquals, assertGreater } from "@std/assert";
import { ask } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { whyNoServer } from "../../../.tools/postgres/binaries.ts";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { until } from "../../support/patience.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { Clerk, Clerks, Ledgers, storeBacklog } from "../ledger.ts";
import { retried } from "./retried.ts";

const ignore = whyNoServer() !== undefined;
const BACKLOG = { clerks: 100, each: 20 };
const TELLS = BACKLOG.clerks * BACKLOG.each;

/** Starts a process of `ledger_process.ts`, which its disposal kills. */
function startReceiver(url: string): AsyncDisposable {
  const [config, program] = ["../deno.json", "ledger_process.ts"].map((path) => `${import.meta.dirname}/${path}`);
  const args = ["run", "--quiet", "--allow-net", "--allow-env", "--config", config!, program!, url];
  const child = new Deno.Command(Deno.execPath(), { args, stdin: "piped" }).spawn();
  let ended: Promise<void> | undefined;
  async function kill(): Promise<void> {
    child.kill("SIGKILL");
    await child.status;
    await child.stdin.close();
  }
  return { [Symbol.asyncDispose]: () => ended ??= kill() };
}

async function storedTells(server: PostgresServer): Promise<number> {
  return await server.value("select count(*)::int from cinema.tell, pg_sleep(0.5)") as number;
}

Deno.test("old tells count once and in order through a move, a failover and a kill", { ignore }, async () => {
  using _ = recordLog();
  await using stack = new AsyncDisposableStack();
  const primary = stack.use(await PostgresServer.start());
  await storeBacklog(primary.url, BACKLOG);
  const standby = stack.use(await primary.replica());
  const senders = stack.use(new Relay(primary.url));
  const receivers = stack.use(new Relay(primary.url, { latencyMs: 150 }));

  let timeouts = 0;
  async function startSender(): Promise<Entities> {
    const entities = stack.use(await Entities.open(senders.url));
    entities.events.pipeTo(
      new WritableStream({
        write: (event) => void ("error" in event && `${event.error}`.includes("30000 ms") && timeouts++),
      }),
    );
    entities.host(Clerks, () => new Clerk({}));
    return entities;
  }
  /** Waits until a further delivery has timed out, and the receiver has then stored tells that are as old. */
  async function untilLate(server: PostgresServer): Promise<void> {
    const before = timeouts;
    await until(() => timeouts > before, "A delivery times out");
    await untilProgress(server);
  }
  async function untilProgress(server: PostgresServer): Promise<void> {
    const before = await storedTells(server);
    await until(async () => await storedTells(server) <= before - 10, "The receiver handles tells");
  }

  const first = await startSender();
  const receiver = stack.use(startReceiver(receivers.url));
  await untilLate(primary);
  const second = await startSender();
  await first.close();

  await untilLate(primary);
  await standby.promote();
  await untilProgress(primary);
  assertGreater(await storedTells(standby), await storedTells(primary), "The failover loses commits");
  senders.target = standby.url;
  receivers.target = standby.url;
  await primary.stop("crash");

  await untilProgress(standby);
  await untilLate(standby);
  await receiver[Symbol.asyncDispose]();
  assertGreater(await storedTells(standby), 0, "The kill meets the backlog");
  receivers.latencyMs = 0;
  stack.use(startReceiver(receivers.url));
  await until(async () => await storedTells(standby) === 0, "The backlog drains");

  const ranks = await retried(() => ask(second.at(Ledgers, "main")).ranks({ count: TELLS }));
  const isOvertaken = (id: number): boolean => id % BACKLOG.each > 0 && ranks[id]![0]! < ranks[id - 1]![0]!;
  const ids = Array.from({ length: TELLS }, (_, id) => id);
  assertEquals(
    { notOnce: ids.filter((id) => ranks[id]!.length !== 1), outOfOrder: ids.filter(isOvertaken) },
    { notOnce: [], outOfOrder: [] },
  );
});
