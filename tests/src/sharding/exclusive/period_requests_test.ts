// Pins the wire of in-memory kinds, with a member whose service is written out here. In virtual time.

import { assertEquals, assertGreater, assertLess, assertStringIncludes } from "@std/assert";
import { ClusterNode, engineOf } from "../../../../cluster/node/cluster_node.ts";
import { ActorSystem, type Message } from "../../../../mod.ts";
import { type Codec, protocol } from "../../../../remote/mod.ts";
import { Entities } from "../../../../src/durable/mod.ts";
import { type Fleet, HANDOVER, KEYS, testWithoutStore, testWithStore } from "./fleet.ts";

// deno-lint-ignore no-explicit-any -- The library's types would follow a change of the wire.
type Json = any;
type Asked = Message<Json> & { type: "handover"; topic: string; from?: string; question: Json };

const text: Codec<Json> = {
  encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
  decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)),
};
const Wire = protocol<Asked>({ handover: { name: "cinema.entity.Handover", request: text, reply: text } });
const NOTHING = { claimed: [], closed: [], opening: [], unused: [], isOffered: true, knownHosts: [] };
/** A reply that shows the peer to be a host, for which later polls wait. */
const HOST = { living: [], answer: NOTHING };

/** Lets a node claim the shard and leave, because the first claim of a shard asks no member. */
async function claimOnce(fleet: Fleet): Promise<void> {
  const first = await fleet.start("first", {});
  await fleet.read(first, ["z"]);
  await fleet.stop(first);
  fleet.lives.length = 0;
}

/** Starts the node "peer", whose own service is replaced by one that replies with `reply`. */
async function startPeer(fleet: Fleet, reply: (question: Json) => Json) {
  if (fleet.store !== undefined && fleet.sim.running.length === 0) await claimOnce(fleet);
  const member = await fleet.start("peer");
  const received: Asked[] = [];
  const { services } = engineOf(member.node);
  (services.find("\u2063@handover#0") as Json).close();
  const service = services.open<Asked>({
    name: "handover",
    protocol: Wire,
    receive: (message, call) => {
      call.accepted();
      received.push(message);
      return reply(message.question);
    },
  });
  const topic = fleet.store === undefined ? "memory/list" : "store/list";
  const ask = (question: Json): Promise<Json> =>
    fleet.sim.run(service.ask("host", { type: "handover", topic, question }, { key: topic }));
  return { received, ask, service, member };
}

testWithStore("a host asks an earlier term for its holdings, keys and ends, and sends a receipt", async (fleet) => {
  const { received } = await startPeer(fleet, ({ about, after }) => {
    const answers: Json = {
      holdings: { ...NOTHING, closed: [{ node: "peer", id: "earlier", index: 0 }] },
      keys: { entityIds: ["list/a"], total: 1, isHeir: true },
      ends: [{ entityId: "list/a", state: '["x"]' }].slice(after),
    };
    return { living: ["host"], answer: answers[about] };
  });
  assertEquals(await fleet.read(await fleet.start("host", HANDOVER), ["a"]), ["x"]);
  await fleet.sim.advance(100);
  const from = {
    node: "host",
    id: received[1]!.question.from.id,
    index: 0,
    previousEpoch: 1,
    takes: "states and tells",
  };
  const questions = [
    { about: "holdings" },
    { about: "keys", id: "earlier", after: 0, from },
    { about: "ends", id: "earlier", after: 0, from },
    { about: "ends", id: "earlier", after: 1, from },
  ];
  assertEquals(
    received,
    questions.map((question): Asked => ({ type: "handover", topic: "store/list", question, from: "host" })),
  );
}, 1);

testWithStore("a closing host answers each question, and gives its states only to the first heir", async (fleet) => {
  const { ask, received } = await startPeer(
    fleet,
    ({ about }) => ({ living: [], answer: about === "states" || NOTHING }),
  );
  const host = await fleet.start("host", HANDOVER);
  await fleet.add(host, "x", ["a"]);
  assertEquals(await ask({ about: "holdings" }), {
    living: ["peer"],
    askers: [],
    answer: { ...NOTHING, claimed: [0], knownHosts: ["host", "peer"] },
  });
  assertEquals(await ask({ about: "weather" }), { living: ["peer"], askers: [] });
  const closed = host.entities.close();
  await fleet.sim.advance(100);
  const { id } = (await ask({ about: "holdings" })).answer.closed[0];
  const from = { node: "peer", id: "heir", index: 0, previousEpoch: 2 };
  const rival = { ...from, id: "rival" };
  assertEquals((await ask({ about: "keys", id, after: 0, from })).answer, {
    entityIds: ["list/a"],
    total: 1,
    isHeir: true,
  });
  await ask({ about: "keys", id, after: 0, from: rival });
  assertEquals((await ask({ about: "ends", id, after: 0, from: rival })).answer, [{ entityId: "list/a" }]);
  // A reply may be lost any number of times.
  for (let n = 0; n < 10; n++) {
    assertEquals((await ask({ about: "ends", id, after: 0, from })).answer, [{ entityId: "list/a", state: '["x"]' }]);
  }
  await fleet.sim.advance(1_000);
  assertEquals(received.at(-1)!.question, { about: "states", term: { node: "host", id, index: 0 }, hasHeir: true });
  await ask({ about: "ends", id, after: 1, from });
  await fleet.sim.run(closed, 1_000);
  assertEquals(fleet.logged("state-lost"), "");
}, 1);

const OBSTACLES = {
  "an answer of the node ghost": { living: ["ghost"] },
  "the node peer to give the shard up": { living: [], answer: { ...NOTHING, claimed: [...Array(256).keys()] } },
};
for (const [awaited, reply] of Object.entries(OBSTACLES)) {
  testWithoutStore(`shards that wait for ${awaited} ask together, and less often once stuck`, async (fleet) => {
    const { received } = await startPeer(fleet, () => reply);
    await fleet.start("host", { always: KEYS });
    await fleet.sim.advance(5_000);
    assertGreater(received.splice(0).length, 50);
    await fleet.sim.advance(5_000);
    assertLess(received.length, 15);
    assertEquals(fleet.lives, []);
    assertEquals(fleet.logged("shard-stuck").split("\n")[0], `Keys of "list" wait for ${awaited}`);
  });
}

testWithoutStore("a host asks again if the placement has changed during its survey", async (fleet) => {
  const first = Promise.withResolvers();
  let questions = 0;
  await startPeer(fleet, () => questions++ === 0 ? first.promise : { ...HOST, living: ["ghost"] });
  await fleet.start("host", { always: KEYS });
  await fleet.start("other", {});
  await fleet.sim.advance(500);
  first.resolve(HOST);
  await fleet.sim.advance(1_000);
  assertEquals(fleet.lives, []);
});

testWithStore("a host opens no shard while a node that is no member has a lease", async (fleet) => {
  await claimOnce(fleet);
  await fleet.sim.start("stranger", async (process) => {
    const node = new ClusterNode("stranger", process.addr, process);
    await node.join([]);
    await Entities.open(new ActorSystem(process), { node, store: process.reach(fleet.store!) });
  });
  fleet.sim.crash("stranger");
  await fleet.start("host", { always: ["a"] });
  await fleet.sim.advance(5_000);
  assertEquals(fleet.lives, []);
  await fleet.sim.until(() => fleet.lives.length === 1);
}, 1);

testWithoutStore(
  "a host claims its assigned shards while it waits, and wants only states without an heir",
  async (fleet) => {
    const { ask } = await startPeer(fleet, () => ({ living: ["ghost"] }));
    await fleet.start("host", HANDOVER);
    assertEquals((await ask({ about: "holdings" })).answer.claimed.length, 256);
    const term = { node: "peer", id: "earlier", index: 0 };
    for (const hasHeir of [false, true]) assertEquals((await ask({ about: "states", term, hasHeir })).answer, !hasHeir);
  },
);

testWithoutStore(
  "a host gives up a shard that was assigned elsewhere while it read the earlier keys",
  async (fleet) => {
    const keys = Promise.withResolvers();
    const closed = Array.from({ length: 256 }, (_, index) => ({ node: "peer", id: `${index}`, index }));
    const holdings = { living: [], answer: { ...NOTHING, closed } };
    await startPeer(fleet, ({ about }) => about === "keys" ? keys.promise : holdings);
    await fleet.start("host", HANDOVER);
    await fleet.sim.advance(100);
    const other = await fleet.start("other", HANDOVER);
    await fleet.sim.advance(3_000);
    keys.resolve({ living: [] });
    const began = fleet.sim.now;
    await fleet.read(other);
    assertLess(fleet.sim.now - began, 1_000);
  },
);

testWithStore("a host whose lease has lapsed during its survey takes no states", async (fleet) => {
  const holdings = Promise.withResolvers();
  const { received } = await startPeer(fleet, () => holdings.promise);
  await fleet.start("host", { ...HANDOVER, always: ["a"] });
  await fleet.sim.until(() => received.length > 0);
  fleet.sim.partition(["host"], ["store"]);
  fleet.sim.pause("host", 11_000);
  holdings.resolve({ living: [], answer: { ...NOTHING, closed: [{ node: "peer", id: "earlier", index: 0 }] } });
  await fleet.sim.advance(12_000);
  assertEquals(new Set(received.map(({ question }) => question.about)), new Set(["holdings", "unused"]));
}, 1);

/** Replies for a closed term with the key "a". */
function earlierTerm(isHeir: boolean, ends: () => unknown): (question: Json) => Json {
  const holdings = { ...NOTHING, closed: [{ node: "peer", id: "earlier", index: 0 }] };
  const answers: Json = { holdings, keys: { entityIds: ["list/a"], total: 1, isHeir } };
  return async ({ about }) => ({ living: [], answer: answers[about] ?? await ends() });
}

testWithStore("a term that is not the heir logs no loss when the earlier term is gone", async (fleet) => {
  await startPeer(fleet, earlierTerm(false, () => undefined));
  await fleet.read(await fleet.start("host", HANDOVER), ["a"]);
  assertEquals(fleet.logged("state-lost"), "");
}, 1);

testWithStore("a host does not ask again for states that take minutes to arrive", async (fleet) => {
  const { received } = await startPeer(fleet, earlierTerm(true, () => new Promise(() => {})));
  await fleet.start("host", { ...HANDOVER, always: ["a"] });
  await fleet.sim.advance(120_000);
  assertEquals(received.map(({ question }) => question.about), ["holdings", "keys", "ends"]);
}, 1);

testWithStore("a host that has opened a shard alone does not reopen it for offered states", async (fleet) => {
  const { ask } = await startPeer(fleet, () => ({ living: [] }));
  await fleet.start("host", HANDOVER);
  const offer = { about: "states", term: { node: "peer", id: "earlier", index: 0 }, hasHeir: false };
  // The first offer opens the shard, in which no key runs.
  assertEquals((await ask(offer)).answer, true);
  await fleet.sim.advance(1_000);
  assertEquals((await ask(offer)).answer, false);
}, 1);

testWithoutStore("a host that was alone asks until all members have answered, and then inherits", async (fleet) => {
  let reply: Json = { living: [], askers: ["peer"] };
  const { received } = await startPeer(fleet, ({ about }) => about === "holdings" ? reply : { living: [] });
  await fleet.start("host", HANDOVER);
  await fleet.sim.advance(100);
  reply = { living: ["ghost"] };
  await fleet.start("other", {});
  await fleet.sim.advance(1_000);
  const closed = Array.from({ length: 256 }, (_, index) => ({ node: "peer", id: `${index}`, index }));
  reply = { living: [], answer: { ...NOTHING, closed } };
  await fleet.sim.advance(500);
  assertGreater(received.filter(({ question }) => question.about === "keys").length, 0);
});

testWithStore("the log blames no seed if the next owner refuses the states", async (fleet) => {
  const host = await fleet.start("host", HANDOVER);
  await fleet.add(host, "x", ["a"]);
  const { member } = await startPeer(fleet, ({ about }) => ({ living: [], answer: about !== "states" && NOTHING }));
  fleet.host(member, {});
  await fleet.sim.advance(1_000);
  // The peer cannot claim the shard, so it asks for no keys.
  fleet.sim.partition(["peer"], ["store"]);
  await fleet.sim.run(host.entities.close());
  assertStringIncludes(fleet.logged("state-lost"), "on the node peer, as after a long pause or a partition");
}, 1);
