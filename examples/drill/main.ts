/**
 * A drill for the observer's page: a shop with five troubles among 10,000 orders, to be found and repaired by hand.
 *
 * `deno task drill [minutes]` serves it on loopback, and prints the URL, the token and the task. `/check` says what is
 * still wrong. It ends a minute after everything is repaired, or after 30 minutes; the exit code says which.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { SqliteStore } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { closeServer, listenForStop } from "../support/stopping.ts";
import { BRIEFING, TroubledShop } from "./troubled_shop.ts";

const ORDERS = 10_000;
const LINGER_MS = 60_000;

const minutes = Number(Deno.args[0] ?? 30);
if (!(minutes > 0 && minutes <= 240)) throw new RangeError(`The minutes must be up to 240, but are "${Deno.args[0]}"`);

const folder = await Deno.makeTempDir({ prefix: "cinema_drill_" });
try {
  const problems = await drill();
  console.log(verdictOf(problems));
  Deno.exitCode = problems.length === 0 ? 0 : 1;
} finally {
  await Deno.remove(folder, { recursive: true });
}
Deno.exit(); // A stalled request would keep the process alive.

async function drill(): Promise<string[]> {
  console.log(`Placing ${ORDERS} orders…`);
  // The log would give the troubles away.
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using store = await SqliteStore.open(`${folder}/shop.db`);
  await using shop = await TroubledShop.open(system, store, ORDERS);
  const stopSignal = listenForStop();
  const token = crypto.randomUUID();
  const page = observer(system, { name: "Shop", token, control: true, data: true, hide: ["card"] });
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request, info) => {
    const isCheck = new URL(request.url).pathname === "/check";
    return isCheck ? new Response(`${verdictOf(await shop.problems())}\n`) : await page(request, info);
  });
  await using _server = { [Symbol.asyncDispose]: () => closeServer(server) };
  using _streams = page;
  const url = `http://127.0.0.1:${server.addr.port}/`;
  console.log(`\n${BRIEFING}\n\nPage:  ${url}\nToken: ${token}\nCheck: curl ${url}check\n`);

  const start = performance.now();
  let end = start + minutes * 60_000;
  let isRepaired = false;
  stopSignal.then(() => end = 0, reportError);
  while (performance.now() < end) {
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    if (isRepaired || (await shop.problems()).length > 0) continue;
    isRepaired = true;
    end = Math.min(end, performance.now() + LINGER_MS);
    console.log(`Repaired after ${Math.round((performance.now() - start) / 1_000)} s.`);
  }
  return await shop.problems();
}

function verdictOf(problems: readonly string[]): string {
  return problems.length === 0 ? "All five troubles are repaired." : `Still wrong:\n- ${problems.join("\n- ")}`;
}
