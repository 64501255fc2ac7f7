import { assertEquals, assertThrows } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { type SimulatedProcess, Simulation } from "../../../../src/testing/mod.ts";
import type { Connection } from "../../../../remote/transport/transport.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";

function endAtReset(): undefined {}

/** Three hosts that are 5 ms apart. */
async function hosts() {
  const sim = new Simulation({ delayMs: [5, 5] });
  const start = (host: string) => sim.start(host, (process) => process);
  const [a, b, c] = [await start("a"), await start("b"), await start("c")];
  async function connect(from: SimulatedProcess, to: SimulatedProcess): Promise<[Connection, Connection]> {
    const listener = await to.transport.listen({ hostname: to.host, port: 0 });
    return await sim.run(Promise.all([from.transport.connect(listener.address), listener.accept()])) as never;
  }
  /** Reads until the connection ends. Returns the bytes, and the time that this took, rounded to 50 ms. */
  async function receive(connection: Connection): Promise<{ bytes: number[]; ms: number }> {
    const start = sim.now;
    const pieces: number[][] = [];
    for (let piece; (piece = await connection.read().catch(endAtReset)) !== undefined;) pieces.push([...piece]);
    return { bytes: pieces.flat(), ms: Math.round((sim.now - start) / 50) * 50 };
  }
  /** Transfers 100 kB over each route at the same time, and returns how long each took. */
  async function transfer(...routes: [SimulatedProcess, SimulatedProcess][]): Promise<number[]> {
    const connections = [];
    for (const [from, to] of routes) connections.push(await connect(from, to));
    const sent = Uint8Array.from({ length: 100_000 }, (_, i) => i % 251);
    return await sim.run(Promise.all(connections.map(async ([writer, reader]) => {
      const [{ bytes, ms }] = await Promise.all([receive(reader), writer.write(sent).then(() => writer.close())]);
      assertEquals(bytes.join(), sent.join());
      return ms;
    })));
  }
  return { sim, a, b, c, connect, receive, transfer };
}

Deno.test("setBandwidth() is shared by the connections from one host to another, and by no others", async () => {
  const { sim, a, b, c, transfer } = await hosts();
  assertEquals(await transfer([a, b]), [0]);
  sim.setBandwidth(800_000);
  assertEquals(await transfer([a, b], [b, a], [a, c], [a, a]), [1_000, 1_000, 1_000, 0]);
  assertEquals(await transfer([a, b], [a, b]), [2_000, 2_000]);
});

Deno.test("setBandwidth() with hosts changes one direction, until a call without hosts", async () => {
  const { sim, a, b, c, transfer } = await hosts();
  sim.setBandwidth(800_000, ["a"], ["b", "c"]);
  sim.setBandwidth(400_000, ["a"], ["c"]);
  assertEquals(await transfer([a, b], [a, c], [b, a]), [1_000, 2_000, 0]);
  sim.setBandwidth(Infinity);
  assertEquals(await transfer([a, b], [a, c]), [0, 0]);
});

Deno.test("a change of bandwidth applies to a transfer in flight, and keeps its bytes in order", async () => {
  const { sim, a, b, transfer } = await hosts();
  sim.setBandwidth(800_000);
  a.clock.schedule(200, () => sim.setBandwidth(Infinity));
  assertEquals(await transfer([a, b]), [200]);
});

Deno.test("a simulated connection that its reader has closed uses no bandwidth", async () => {
  const { sim, a, b, connect, transfer } = await hosts();
  sim.setBandwidth(800_000);
  const [writer, reader] = await connect(a, b);
  await writer.write(new Uint8Array(60_000));
  reader.close();
  assertEquals(await transfer([a, b]), [1_000]);
});

Deno.test("compute() moves the clock of one process, whose timers and input wait", async () => {
  const { sim, a, b, connect } = await hosts();
  const [writer, reader] = await connect(b, a);
  const start = sim.now;
  const seen: string[] = [];
  const note = (what: string) => () => void seen.push(`${what} ${sim.now - start}`);
  a.clock.schedule(100, note("earlier timer"));
  reader.read().then(note("input"));
  sim.compute("a", 300);
  sim.compute("a", 200);
  a.clock.schedule(100, note("later timer"));
  a.clock.yield().then(note("next turn"));
  await writer.write(new Uint8Array(1));
  assertEquals([a.clock.now() - start, b.clock.now() - start, sim.running], [500, 0, ["a", "b", "c"]]);
  await sim.advance(1_000);
  assertEquals(seen.sort(), ["earlier timer 500", "input 500", "later timer 600", "next turn 500"]);
});

Deno.test("output leaves after the computations before it, and never if the process crashes first", async () => {
  const { sim, a, b, connect, receive } = await hosts();
  const [writer, reader] = await connect(a, b);
  for (const byte of [1, 2, 3]) {
    await writer.write(Uint8Array.of(byte));
    sim.compute("a", 100);
  }
  b.clock.schedule(150, () => sim.crash("a"));
  assertEquals(await sim.run(receive(reader)), { bytes: [1, 2], ms: 150 });
});

Deno.test("connecting, closing and calling a store happen after a computation", async () => {
  const { sim, a, b, connect } = await hosts();
  const [closing, other] = await connect(a, b);
  const listener = await b.transport.listen({ hostname: "b", port: 0 });
  const start = sim.now;
  const elapsed = () => sim.now - start;
  sim.compute("a", 6_000);
  closing.close();
  const times = Promise.all([
    a.transport.connect(listener.address).then(elapsed),
    other.write(new Uint8Array(100_000)).catch(elapsed),
    Entities.open(new ActorSystem(a), { store: a.reach(new MemoryStore()) }).then(() => elapsed() >= 6_010),
  ]);
  assertEquals(await sim.run(times), [6_010, 6_005, true]);
});

Deno.test("a process that is paused and computes continues when both have ended", async () => {
  for (const [computeMs, pauseMs] of [[100, 300], [300, 100]] as const) {
    const { sim, a } = await hosts();
    sim.compute("a", computeMs);
    sim.pause("a", pauseMs);
    await sim.run(a.clock.yield());
    assertEquals(sim.now, 300);
  }
});

Deno.test("setBandwidth() and compute() throw for invalid arguments", async () => {
  const { sim } = await hosts();
  for (const bits of [0, -1, NaN, "1"]) {
    assertThrows(() => sim.setBandwidth(bits as never), RangeError, "bitsPerSecond");
  }
  for (const ms of [-1, NaN, Infinity, "1"]) assertThrows(() => sim.compute("a", ms as never), RangeError, "as ms");
  assertThrows(() => sim.compute("d", 1), TypeError, 'Cannot find the host "d"');
});

for (const delay of ["compute", "pause"] as const) {
  Deno.test(`a workflow whose step calls ${delay}() for its process is not held`, async () => {
    const sim = new Simulation();
    const Reports = workflow(`${delay}d report`, async (_: void, { step }) => {
      await step("render", () => sim[delay]("worker", 20));
    });
    const entities = await sim.start("worker", (process) => {
      return Entities.open(new ActorSystem(process), { store: process.reach(new MemoryStore()) });
    });
    entities.host(Reports);
    const report = entities.at(Reports, "march");
    await sim.run(report.start());
    await sim.advance(500);
    assertEquals((await sim.run(report.status())).kind, "done");
    sim.crash("worker");
  });
}
