// Uses whatever a tool could break: the SQLite thread, values of the host's realm, sockets, keys and the cluster.

import { Actor, ActorSystem } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { DurableActor, Entities, entity, SqliteStore, workflow } from "@cinema/cinema/durable";
import { json, protocol } from "@cinema/cinema/remote";

export const EchoProtocol = protocol({ echo: { name: "Echo", request: json(), reply: json() } });

export class Echo extends Actor {
  echo({ value }) {
    return structuredClone(value);
  }
}

const Carts = entity("cart");
const Quotes = workflow("quote");

class Cart extends DurableActor {
  add({ items }) {
    this.state.items.push(...structuredClone(items));
    return this.state.items.length;
  }
}

async function durable(system, store) {
  await using entities = await Entities.open(system, { store });
  entities.host(Carts, () => new Cart(structuredClone({ items: [] })));
  entities.host(Quotes, (prices, { step }) => step("fetch", () => Response.json({ prices }).json()));
  const quote = entities.at(Quotes, "tea");
  await quote.start(structuredClone([4]));
  const { prices } = await quote.result({ timeout: 20_000 });
  return await entities.at(Carts, "ada").send(structuredClone({ type: "add", items: [{ prices }] }));
}

async function cluster(system) {
  const key = "0123456789abcdef".repeat(4);
  await using one = new ClusterNode("one", "127.0.0.1:0", { key });
  await using two = new ClusterNode("two", "127.0.0.1:0", { key });
  one.register("echo", system.spawn(() => new Echo()), EchoProtocol);
  await one.join([]);
  await two.join([one.addr]);
  const echo = new ClusterClient(two).remoteAddr("echo", EchoProtocol);
  return (await echo.send({ type: "echo", value: structuredClone({ words: ["hello"] }) })).words;
}

/** Resolves with "1 2 hello". */
export async function run() {
  const folder = `data/${crypto.randomUUID()}`;
  await using system = new ActorSystem();
  await using store = await SqliteStore.open(`${folder}/first.db`);
  await using copy = await SqliteStore.open(`${folder}/copy.db`);
  const first = await durable(system, store);
  await copy.import(store.export());
  // The second replaces the first, as in a hot reload.
  const replaced = await Entities.open(`${folder}/owned.db`);
  await using _second = await Entities.open(`${folder}/owned.db`);
  await replaced.close();
  return `${first} ${await durable(system, copy)} ${await cluster(system)}`;
}
