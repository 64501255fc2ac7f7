/**
 * The loads of a healthy cluster. Each stays within the documented limits, and ends when its notes have.
 * @module
 */

import { FRAME_BYTES_MAX, LARGE_BYTES, SEND_BYTES_MAX } from "../../../remote/limits.ts";
import type { ClockTimer } from "../../../src/actor/spi.ts";
import type { HealthyWorld, Host, NoteOptions } from "./world.ts";

/** The padding of the largest note, which leaves room for its other fields and the envelope. */
const PADDING_BYTES_MAX = FRAME_BYTES_MAX - 1_024;

/** The longest handler or pause that a node is promised to survive. */
const BLOCK_MS_MAX = 1_000;

function times<T>(count: number, each: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => each(index));
}

/** Waits for work, and meanwhile pauses a random host now and then. */
async function finishWithPauses(world: HealthyWorld, work: readonly Promise<unknown>[]): Promise<void> {
  const { sim, random, hosts } = world;
  const { clock } = hosts[0]!;
  const pauseSoon = (delayMs: number) => {
    timer = clock.schedule(delayMs, () => {
      sim.pause(random.pick(hosts).name, world.between(10, BLOCK_MS_MAX));
      pauseSoon(world.between(3_000, 10_000));
    });
  };
  let timer: ClockTimer | undefined;
  pauseSoon(world.between(1, 3_000));
  await world.finish(work);
  timer?.cancel();
}

/** Sends a small note, a large one and another small one, without waiting. */
function sandwich(world: HealthyWorld, from: Host, to: string, bytes: number): Promise<void>[] {
  return [0, bytes, 0].map((bytes) => world.send(from, to, { bytes, isTell: world.random.below(4) === 0 }));
}

/** For about `ms`, hosts send a few actors asks and tells of mixed sizes. Some get large replies, and some time out. */
function mixedNotes(world: HealthyWorld, hosts: readonly Host[], ms: number): Promise<void>[] {
  const { random } = world;
  const actors = times(6, () => random.pick(world.notebooks));
  const size = () => random.below(4) === 0 ? world.between(LARGE_BYTES / 4, 8 * LARGE_BYTES) : random.below(1_000);
  return times(50, async () => {
    const [from, to] = [random.pick(hosts), random.pick(actors)];
    await new Promise<void>((resolve) => from.clock.schedule(random.below(ms), resolve));
    await Promise.all(times(3, () => {
      const manner = random.pick([{}, {}, { isTell: true }, { isTell: true }, { timeout: world.between(1, 1_000) }]);
      return world.send(from, to, { bytes: size(), replyBytes: size(), ...manner });
    }));
  });
}

/** All hosts send mixed notes. */
async function chatter(world: HealthyWorld): Promise<void> {
  await finishWithPauses(world, mixedNotes(world, world.hosts, world.between(1, 5_000)));
}

/** A node joins, takes its share of the durable actors, and leaves, while the others send mixed notes. */
async function rebalancing(world: HealthyWorld): Promise<void> {
  const notes = mixedNotes(world, [...world.hosts], 20_000);
  const visitor = await world.join({ isLasting: false });
  world.hostDurableActors(visitor);
  await world.sim.advance(world.between(8_000, 15_000));
  await world.finish([...notes, world.leave(visitor)]);
}

/** One host sends large notes to many actors. Durable actors take more than may wait, because those are resent. */
async function bulkImport(world: HealthyWorld): Promise<void> {
  const from = world.random.pick(world.hosts);
  const actors = world.notebooks.slice(0, 60);
  const bytes = Math.floor((world.isDurable ? 4 : 0.9) * SEND_BYTES_MAX / actors.length);
  await finishWithPauses(world, actors.flatMap((to) => sandwich(world, from, to, bytes)));
}

/** An upload times out on its way, and its sender goes on. */
async function impatientUpload(world: HealthyWorld): Promise<void> {
  const [from, to] = [world.random.pick(world.hosts), world.random.pick(world.notebooks)];
  const upload = async () => {
    await world.send(from, to, { bytes: LARGE_BYTES + 1 });
    await world.send(from, to, { bytes: world.between(2e6, 8e6), timeout: world.between(10, 100) });
    await world.send(from, to);
    // This one cannot arrive before the upload does.
    await world.send(from, to, { bytes: LARGE_BYTES + 1 });
  };
  await finishWithPauses(world, [upload()]);
}

/** Visitors join until there are seven nodes, and each node sends one actor a note of nearly the largest size. */
async function fanIn(world: HealthyWorld): Promise<void> {
  const visitors: Host[] = [];
  while (world.hosts.length < 7) visitors.push(await world.join({ isLasting: false }));
  // On similar links, all the frames are incomplete at the same time.
  const bitsPerSecond = world.between(1e7, 5e7);
  world.changeLinks(bitsPerSecond, 1.2 * bitsPerSecond);
  const to = world.random.pick(world.notebooks);
  const size = () => Math.min(PADDING_BYTES_MAX, world.between(15e6, 20e6));
  await finishWithPauses(world, world.hosts.map((from) => world.send(from, to, { bytes: size() })));
  await world.finish(visitors.map((visitor) => world.leave(visitor)));
}

/** An upload and a download each take longer than a connection may be silent. */
async function slowTransfers(world: HealthyWorld): Promise<void> {
  const { random, hosts, notebooks } = world;
  world.changeLinks(2e6, 3e6);
  const size = () => Math.min(PADDING_BYTES_MAX, world.between(6e6, 20e6));
  const transfer = (options: NoteOptions) => {
    const [from, to] = [random.pick(hosts), random.pick(notebooks)];
    return Promise.all([world.send(from, to, options), world.send(from, to)]);
  };
  await finishWithPauses(world, [transfer({ bytes: size() }), transfer({ replyBytes: size() })]);
}

/** One actor gets a backlog of handlers that compute, among cheap ones. */
async function backlog(world: HealthyWorld): Promise<void> {
  const { random, hosts, notebooks } = world;
  const busy = random.pick(notebooks);
  const computeMs = Math.min(BLOCK_MS_MAX, world.between(100, 2 * BLOCK_MS_MAX));
  await world.finish([
    ...times(60, () => world.send(random.pick(hosts), random.pick(notebooks))),
    ...times(30, () => world.send(random.pick(hosts), busy, { computeMs })),
  ]);
}

/** A node joins, registers names, exchanges notes with the others, and leaves. */
async function visit(world: HealthyWorld): Promise<void> {
  const { random } = world;
  const visitor = await world.join({ isLasting: false });
  await world.finish(times(5, () => sandwich(world, visitor, random.pick(world.notebooks), 2 * LARGE_BYTES)).flat());
  world.register(visitor, visitor.name);
  await guests(world, 20);
  await world.check();
  await world.finish([world.leave(visitor)]);
}

/** Streams flow between all hosts, beside small notes. Some fail, some are cancelled, and some asks time out. */
async function streams(world: HealthyWorld): Promise<void> {
  const { random, hosts, notebooks, traffic } = world;
  const work = times(40, async () => {
    const from = random.pick(hosts);
    await new Promise<void>((resolve) => from.clock.schedule(random.below(2_000), resolve));
    await Promise.all([traffic.stream(from.system, world.depot(from)), world.send(from, random.pick(notebooks))]);
  });
  await finishWithPauses(world, work);
}

/** Bosses get the addresses of workers by way of a third host, and watch them until they have sent their results. */
async function sentAddresses(world: HealthyWorld): Promise<void> {
  const work = times(30, () => {
    const from = world.random.pick(world.hosts);
    return world.traffic.job(from.system, { home: world.depot(from), broker: world.depot(from) });
  });
  await finishWithPauses(world, work);
}

/** A node leaves amid its streams and workers. Only those may be cut off, and not the streams between the others. */
async function hastyVisit(world: HealthyWorld): Promise<void> {
  const { random, traffic } = world;
  const residents = [...world.hosts];
  const visitor = await world.join({ isLasting: false });
  await world.sim.advance(5_000);
  const work = times(8, () => {
    const from = random.pick(residents);
    const neighbour = world.depot(from, random.pick(residents));
    return [
      traffic.stream(from.system, neighbour),
      traffic.stream(from.system, world.depot(from, visitor), { mayBeCut: true }),
      traffic.stream(visitor.system, world.depot(visitor, from), { mayBeCut: true }),
      traffic.job(from.system, { home: world.depot(from, visitor), broker: neighbour, mayBeCut: true }),
    ];
  });
  await world.sim.advance(world.between(10, 2_000));
  await world.finish([...work.flat(), world.leave(visitor)]);
}

/** Actors register on one host, get a note from another, and end. */
export async function guests(world: HealthyWorld, count = 200): Promise<void> {
  const [home, from] = [world.hosts.at(-1)!, world.random.pick(world.hosts.slice(0, -1))];
  const prefix = `guest${Math.round(world.sim.now)}`;
  await finishWithPauses(
    world,
    times(count, async (index) => {
      const name = `${prefix}-${index}`;
      const guest = world.register(home, name);
      await from.node.waitForActor(name);
      await world.send(from, name);
      await home.system.stop(guest);
    }),
  );
}

/**
 * A host cannot open its connections for large messages for a while, and its other connections work. It must come
 * before the host's first large note.
 */
export async function blockedUploads(world: HealthyWorld): Promise<void> {
  const { sim, random, hosts } = world;
  const from = random.pick(hosts);
  const actors = times(20, () => random.pick(world.notebooks));
  await world.finish(actors.map((to) => world.send(from, to)));
  const fault = sim.blockConnections([from.name], hosts.map(({ name }) => name));
  const work: Promise<void>[] = [];
  for (const to of actors) {
    // Only messages to durable actors outlast an outage.
    const options = { mayBeRefused: !world.isDurable };
    work.push(world.send(from, to, { ...options, bytes: 2 * LARGE_BYTES }), world.send(from, to, options));
    await sim.advance(random.below(1_000));
  }
  fault.heal();
  await world.finish(work);
  // The longest back-off ends.
  await sim.advance(10_000);
}

/** The episodes that can come in any order. */
export const EPISODES: readonly ((world: HealthyWorld) => Promise<void>)[] = [
  chatter,
  bulkImport,
  impatientUpload,
  fanIn,
  slowTransfers,
  backlog,
  visit,
  rebalancing,
  guests,
  streams,
  sentAddresses,
  hastyVisit,
];
