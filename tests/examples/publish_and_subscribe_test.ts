// The programs of the page "Publish and subscribe", with failing publishers, slow readers and a changing cluster.

import { EventEmitter, once } from "node:events";
import { assertEquals, assertGreater, assertLessOrEqual, assertRejects, assertStringIncludes } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor, SupervisorStrategy } from "../../mod.ts";
import { protocol, type Transport } from "../../remote/mod.ts";
import { Entities, entity } from "../../src/durable/mod.ts";
import { until } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";
import { recordLog } from "../support/recorded_log.ts";
import { edited } from "./edited.ts";
import { openRawSocket } from "./raw_socket.ts";
import { blockOf, type RecipeContext, recipeTest, type Untyped } from "./recipes.ts";

needs("net", "read");

const PAGE = "recipes/publish_and_subscribe";
const RESTART = { strategy: SupervisorStrategy.restart(3, 10_000), handlerTimeout: 1_000 };

/** The exports of the page's first block. */
interface Channels {
  readonly channels: Map<string, Set<unknown>>;
  subscribe(channel: string): ReadableStream<string>;
  publish(channel: string, text: string): void;
  disconnect(channel: string): void;
}

async function loadChannels({ run }: RecipeContext): Promise<Channels> {
  return await run(await blockOf(PAGE, "function subscribe"), "{ channels, subscribe, publish, disconnect }");
}

/** Reads a stream in the background into the array that it returns. A failure becomes the last item. */
function collect(stream: ReadableStream<string>): string[] {
  const items: string[] = [];
  stream.pipeTo(new WritableStream({ write: (item) => void items.push(item) })).catch((error) => items.push(error));
  return items;
}

class News extends MethodActor {
  readonly recipe: Channels;

  constructor(recipe: Channels) {
    super();
    this.recipe = recipe;
  }
  subscribe(): ReadableStream<string> {
    return this.recipe.subscribe("news");
  }
  publish({ text }: { text: string }): void {
    this.recipe.publish("news", text);
  }
  crash(): void {
    throw new Error("A bug");
  }
  hang(): Promise<void> {
    return new Promise(() => {});
  }
}

/** A publisher whose readers mirror its state. */
class MirroredNews extends News {
  override started(ctx: ContextOf<MirroredNews>): void {
    ctx.signal.addEventListener("abort", () => this.recipe.disconnect("news"));
  }
}

for (const fault of ["crash", "hang"] as const) {
  recipeTest(`a reader that is behind loses nothing when its publisher restarts after a ${fault}`, async (test) => {
    const recipe = await loadChannels(test);
    const news = ask(test.system.spawn(() => new News(recipe), RESTART));
    const stream = await news.subscribe();
    await news.publish({ text: "before" });
    await Promise.all([assertRejects(() => news[fault]()), test.clock.advance(10_000)]);
    await news.publish({ text: "after" });
    recipe.disconnect("news");
    assertEquals(await Array.fromAsync(stream), ["before", "after"]);
  });

  recipeTest(`a publisher that disconnects when ctx.signal aborts ends its streams after a ${fault}`, async (test) => {
    const recipe = await loadChannels(test);
    const news = ask(test.system.spawn(() => new MirroredNews(recipe), RESTART));
    const stream = await news.subscribe();
    await news.publish({ text: "before" });
    await Promise.all([assertRejects(() => news[fault]()), test.clock.advance(10_000)]);
    assertEquals(await Array.fromAsync(stream), ["before"]);
  });
}

recipeTest("the bug of an actor that reads a channel is logged, and ends its subscription", async (test) => {
  using log = recordLog();
  const { channels, subscribe, publish } = await loadChannels(test);
  class Viewer extends MethodActor {
    override started(ctx: ContextOf<Viewer>): void {
      ctx.addStream(subscribe("news"), { item: () => Promise.reject(new Error("A viewer's bug")) });
    }
  }
  test.system.spawn(() => new Viewer());
  await test.clock.advance(1);
  publish("news", "Hello");
  await test.clock.advance(1_000);
  assertStringIncludes(Deno.inspect(log.records), "A viewer's bug");
  assertEquals(channels.size, 0);
});

/** Runs the page's server on a free port. Disposing of the result stands for SIGTERM. */
async function serve({ run }: RecipeContext, recipe: Channels): Promise<{ url: string } & AsyncDisposable> {
  const listening = Promise.withResolvers<Deno.NetAddr>();
  const process = Object.assign(new EventEmitter(), { exit() {} });
  const ended = run(await blockOf(PAGE, "Deno.serve"), "undefined", {
    ...recipe,
    process,
    delay: () => new Promise(() => {}), // The server must end without its time limit.
    Deno: {
      upgradeWebSocket: Deno.upgradeWebSocket,
      serve(options: Deno.ServeTcpOptions, handler: Deno.ServeHandler): Deno.HttpServer {
        assertEquals(options.hostname, "127.0.0.1");
        return Deno.serve({ ...options, port: 0, onListen: listening.resolve }, handler);
      },
    },
  });
  const { port } = await Promise.race([listening.promise, ended]);
  return {
    url: `http://127.0.0.1:${port}`,
    async [Symbol.asyncDispose](): Promise<void> {
      process.emit("SIGTERM");
      await ended;
    },
  };
}

recipeTest("pages read a channel as events and over a WebSocket until the server shuts down", async (test) => {
  const recipe = await loadChannels(test);
  await using server = await serve(test, recipe);
  const response = await fetch(`${server.url}/café`);
  const socket = new WebSocket(`${server.url}/café`);
  const messages: string[] = [];
  socket.onmessage = ({ data }) => messages.push(data);
  await until(() => recipe.channels.values().some((readers) => readers.size === 2));
  recipe.publish("café", "Two\nlines");
  const [events] = await Promise.all([response.text(), once(socket, "close"), server[Symbol.asyncDispose]()]);
  assertEquals(
    { events, messages, caching: response.headers.get("cache-control") },
    { events: 'data: "Two\\nlines"\n\n', messages: ["Two\nlines"], caching: "no-store" },
  );
});

recipeTest("pages that leave a quiet channel are removed from it", async (test) => {
  const recipe = await loadChannels(test);
  await using server = await serve(test, recipe);
  const response = await fetch(`${server.url}/news`);
  const socket = await openRawSocket(`${server.url}/news`);
  await until(() => recipe.channels.get("news")?.size === 2);
  socket.close();
  await response.body!.cancel();
  await until(() => recipe.channels.size === 0);
});

recipeTest("a WebSocket that does not read is removed from its channel", async (test) => {
  const recipe = await loadChannels(test);
  await using server = await serve(test, recipe);
  using _socket = await openRawSocket(`${server.url}/news`);
  await until(() => recipe.channels.has("news"));
  let megabytes = 0;
  await until(() => {
    recipe.publish("news", "x".repeat(1e6));
    megabytes++;
    assertLessOrEqual(megabytes, 100);
    return recipe.channels.size === 0;
  });
});

/** A node with the page's channels and its relay. */
interface RelayNode extends Channels {
  readonly node: ClusterNode;
  broadcast(channel: string, text: string): void;
}

/** Simulated nodes that count the bytes between them. */
class RelayCluster extends Simulation {
  bytes = 0;

  /** Starts a node, and waits until the others know its relay. The first must be named `"a"`. */
  async add(name: string, test: RecipeContext): Promise<RelayNode> {
    const recipe = await loadChannels(test);
    const code = `function relay(system, node) {\n${await blockOf(PAGE, "class Relay")}\nreturn broadcast; }`;
    const relay = await test.run(code, "relay", { ...recipe, ClusterClient, protocol });
    return await this.start(name, async (process) => {
      const transport = this.#counted(process.transport);
      const node = new ClusterNode(name, process.addr, { ...process, transport, insecure: true });
      const broadcast = relay(new ActorSystem(process), node);
      await node.join(["a:7000"]);
      return { ...recipe, node, broadcast };
    }).finally(() => this.advance(3_000));
  }

  #counted(transport: Transport): Transport {
    return {
      listen: (...args) => transport.listen(...args),
      connect: async (...args) => {
        const connection = await transport.connect(...args);
        return {
          remote: connection.remote,
          close: () => connection.close(),
          read: async () => {
            const chunk = await connection.read();
            this.bytes += chunk?.length ?? 0;
            return chunk;
          },
          write: (chunk) => {
            this.bytes += chunk.length;
            return connection.write(chunk);
          },
        };
      },
    };
  }
}

recipeTest("a line to 300 readers on three nodes takes at most 500 bytes between the nodes", async (test) => {
  const sim = new RelayCluster({ seed: 1 });
  const nodes = [await sim.add("a", test), await sim.add("b", test), await sim.add("c", test)] as const;
  const readers = nodes.flatMap(({ subscribe }) => Array.from({ length: 100 }, () => collect(subscribe("lobby"))));
  const lines = Array.from({ length: 20 }, (_, n) => `${n}`.padEnd(80, "x"));
  sim.bytes = 0;
  for (const line of lines) {
    nodes[0].broadcast("lobby", line);
    await sim.advance(20);
  }
  for (const reader of readers) assertEquals(reader, lines);
  assertGreater(sim.bytes / lines.length, 2 * 80);
  assertLessOrEqual(sim.bytes / lines.length, 500);
});

for (const change of ["join", "leave", "kill", "pause"] as const) {
  recipeTest(`readers on healthy nodes get every line in order and in time through a ${change}`, async (test) => {
    const sim = new RelayCluster({ seed: 1 });
    const affected = await sim.add("a", test);
    const sender = await sim.add("b", test);
    const readers = [sender, await sim.add("c", test)].map(({ subscribe }) => collect(subscribe("lobby")));
    const sent: string[] = [];
    let backlogMax = 0;
    const { clock } = await sim.start("timers", (process) => process);
    let timer = clock.schedule(0, function send(): void {
      backlogMax = Math.max(backlogMax, ...readers.map(({ length }) => sent.length - length));
      sent.push(`${sent.length}`);
      sender.broadcast("lobby", sent.at(-1)!);
      timer = clock.schedule(100, send);
    });
    await sim.advance(1_000);
    if (change === "leave") await sim.run(affected.node.leave());
    if (change === "kill") sim.crash("a");
    if (change === "pause") sim.pause("a", 15_000);
    const newcomer = change === "join" ? await sim.add("d", test) : affected;
    const late = collect(newcomer.subscribe("lobby"));
    await sim.advance(30_000);
    timer.cancel();
    await sim.advance(100);
    assertEquals(
      { readers, backlogMax, isThirdNodeServed: late.at(-1) === sent.at(-1) },
      { readers: [sent, sent], backlogMax: 0, isThirdNodeServed: change === "join" || change === "pause" },
    );
  });
}

const Rooms = entity<{ type: "say" }>("room");

/** The code of a node with the page's relay, and a room that counts aloud and has the method `stopped`. */
async function roomProgram(stopped: string): Promise<string> {
  const relay = edited(await blockOf(PAGE, "class Relay"), {
    "extends MethodActor {": "extends MethodActor { flush(): void {}",
    '["deliver"]': '["deliver", "flush"]',
  });
  return `function program(system, node) {\n${relay}
    return class Room extends MethodActor {
      constructor(readonly channel, public count = 0) { super(); }
      started(ctx) { ctx.runInterval(50, { type: "say" }); }
      say() { broadcast(this.channel, String(++this.count)); }
      ${stopped}
    };
  }`;
}

/** Closes a host of rooms while its link to a reader stalls. Returns the rooms whose counts have arrived in order. */
async function roomsInOrder(test: RecipeContext, rooms: string[], stopped: string): Promise<string[]> {
  const sim = new Simulation({ seed: 1 });
  async function start(name: string) {
    const recipe = await loadChannels(test);
    const program = await test.run(await roomProgram(stopped), "program", { ...recipe, ClusterClient, protocol });
    return await sim.start(name, async (process) => {
      const system = new ActorSystem(process);
      const node = new ClusterNode(name, process.addr, process);
      const Room = program(system, node);
      await node.join(["reader:7000"]);
      const entities = await Entities.open(system, { node });
      const handover = ({ count }: Untyped): number => count;
      if (name !== "reader") entities.hostInMemory(Rooms, (key, count?: number) => new Room(key, count), { handover });
      return { ...recipe, entities, clock: process.clock };
    });
  }
  const reader = await start("reader");
  const old = await start("old");
  await start("next");
  await sim.advance(2_000);
  const heard = rooms.map((room) => collect(reader.subscribe(room)));
  for (const room of rooms) await sim.run(old.entities.at(Rooms, room).send({ type: "say" }));

  const stall = sim.partition(["old"], ["reader"], { isOneWay: true });
  reader.clock.schedule(700, () => stall.heal());
  await sim.advance(100);
  await sim.run(old.entities.close());
  await sim.advance(2_000);
  for (const counts of heard) assertGreater(counts.length, 30);
  return rooms.filter((_, at) => heard[at]!.every((count, index) => Number(count) === index + 1));
}

recipeTest("a room that moves keeps the order of its broadcasts only if it flushes the relays", async (test) => {
  const rooms = [..."abcdefgh"];
  assertEquals(await roomsInOrder(test, rooms, await blockOf(PAGE, "async stopped")), rooms);
  assertLessOrEqual((await roomsInOrder(test, rooms, "")).length, rooms.length - 1);
});
