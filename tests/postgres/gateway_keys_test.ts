// A gateway refuses the keys that PostgreSQL cannot index, at once, and no others.

import { assertEquals } from "@std/assert";
import { Actor, ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { SeededRandom } from "../../src/testing/spi.ts";
import { gateway } from "../../src/web/mod.ts";
import { inStore } from "./clients.ts";
import { HANG_MS } from "../support/patience.ts";

type Add = Message<number> & { type: "add" };
const [Stored, Volatile] = [entity<Add>("stored"), entity<Add>("volatile")];
const [Quiet, Talking] = [workflow<number, number>("q"), workflow<number, number>("t")];

class Counter extends DurableActor<Add, { total: number }> {
  add(): number {
    return ++this.state.total;
  }
}

class Tally extends Actor<Add> {
  add(): number {
    return 1;
  }
}

/** A text of so many bytes that cannot be compressed. */
function noise(bytes: number): string {
  const random = new SeededRandom(bytes);
  const character = () => String.fromCodePoint(0x4e00 + Math.floor(20_000 * random.next()));
  return Array.from({ length: Math.floor(bytes / 3) }, character).join("") + "x".repeat(bytes % 3);
}

Deno.test("A gateway refuses a key only if PostgreSQL cannot index it, or the output of its workflow", () =>
  inStore(async ({ store }) => {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    entities.host(Stored, () => new Counter({ total: 0 }));
    entities.hostInMemory(Volatile, () => new Tally());
    entities.host(Quiet, (n, { step }) => step("work", () => n));
    entities.host(Talking, (n, { step }) => step("talk", ({ output }) => output.getWriter().write("a").then(() => n)));
    const [allow, any] = [() => true, { "~standard": { validate: (value: unknown) => ({ value: value as number }) } }];
    await using api = gateway(entities, {
      origins: [],
      authenticate: (token) => ({ id: token === "long" ? noise(1_200) : "ada" }),
      kinds: ({ expose, accept }) => ({
        stored: expose(Stored, { allow, send: { add: accept() } }),
        volatile: expose(Volatile, { allow, send: { add: accept() } }),
        quiet: expose(Quiet, { allow, start: accept(any) }),
        talking: expose(Talking, { allow, start: accept(any), output: true }),
      }),
    });
    const call = async (method: string, path: string, more = {}) => {
      const init = { method, headers: { "content-type": "application/json", ...more } };
      const body = method === "PUT" ? "1" : '{"type":"add"}';
      const response = await api.fetch(new Request(`http://localhost/${path}`, { ...init, body }));
      const { error } = await response.json();
      return error?.message.startsWith("The key is too long") ? error.outcome : response.status;
    };
    const repeated = "漢".repeat(990);

    const keys = [noise(2_660), repeated, noise(2_970)];
    assertEquals(await Promise.all(keys.map((key) => call("POST", `stored/${key}`))), [200, 200, "refused"]);
    assertEquals(await call("POST", `volatile/${noise(2_970)}`), 200);
    const asLongUser = { "authorization": "Bearer long", "idempotency-key": "1" };
    assertEquals(await call("POST", `stored/${noise(1_600)}`, asLongUser), "refused");
    assertEquals(await call("POST", `stored/${noise(1_600)}`), 200);

    assertEquals(await Promise.all(keys.map((key) => call("PUT", `quiet/${key}`))), [200, 200, "refused"]);
    assertEquals(await entities.at(Quiet, keys[0]!).result(), 1);

    // The limit of an output lies among these.
    const lengths = [2_630, 2_636, 2_638, 2_640, 2_642, 2_644, 2_646, 2_648, 2_660];
    const outcomes = await Promise.all([repeated, ...lengths.map(noise)].map(async (key) => {
      const outcome = await call("PUT", `talking/${key}`);
      if (outcome !== 200) return outcome;
      const items = entities.at(Talking, key).output({ signal: AbortSignal.timeout(HANG_MS) });
      return (await Array.fromAsync(items)).at(-1)!.type;
    }));
    assertEquals([outcomes[0], ...new Set(outcomes.slice(1))], ["ended", "ended", "refused"]);
  }));
