import { assertEquals } from "@std/assert";
import { Housekeeper } from "../../../../src/durable/leases/housekeeper.ts";

const [MINUTE, HOUR] = [60_000, 3_600_000];

/** Lets the nodes that `livingAt` names have heartbeats for three hours. Returns who has tidied in which minute. */
async function tidied(livingAt: (now: number) => string[], silent = ""): Promise<string[]> {
  const log: string[] = [];
  const keepers = new Map<string, Housekeeper>();
  for (let now = 0; now < 3 * HOUR; now += 2_000) {
    const nodes = livingAt(now);
    for (const node of nodes.filter((node) => node !== silent)) {
      const tidy = (now: number) => Promise.resolve(void log.push(`${node} ${Math.floor(now / MINUTE)}`));
      if (!keepers.has(node)) keepers.set(node, new Housekeeper({ tidy }, node, () => {}));
      keepers.get(node)!.recordHeartbeat({ now, nodes });
    }
    await Promise.resolve();
  }
  return log;
}

Deno.test("A single node runs housekeeping at startup and then hourly", async () => {
  assertEquals(await tidied((now) => now < 20 * MINUTE ? [] : ["a"]), ["a 20", "a 60", "a 120"]);
});

Deno.test("Among replicas that each live for three minutes, one runs housekeeping each hour", async () => {
  const livingAt = (now: number) => [0, 1, 2].map((n) => `n${Math.floor(now / MINUTE) + n}`);
  assertEquals(await tidied(livingAt), ["n0 0", "n61 60", "n122 120"]);
});

Deno.test("Another node runs housekeeping if the chosen node dies or never runs it", async () => {
  assertEquals(await tidied((now) => now < 10_000 ? ["a", "b", "c"] : ["b", "c"], "a"), ["b 0", "c 60", "b 120"]);
  assertEquals(await tidied(() => ["b", "a"], "a"), ["b 60"]);
});

Deno.test("Housekeeping rounds do not overlap, and a failure is reported unless the node is closing", async () => {
  const [events, rounds]: [string[], (() => void)[]] = [[], []];
  const tidy = () => new Promise<void>((_, reject) => rounds.push(reject));
  const keeper = new Housekeeper({ tidy }, "a", ({ kind }) => events.push(kind));
  for (
    const [hour, act] of [() => {}, () => rounds[0]!(), () => keeper.close(), () => rounds[1]!(), () => {}].entries()
  ) {
    keeper.recordHeartbeat({ now: hour * HOUR, nodes: ["a"] });
    act();
    await new Promise((resolve) => setTimeout(resolve));
  }
  assertEquals([rounds.length, events], [2, ["scan-failed"]]);
});
