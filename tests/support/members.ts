import { type MembershipConfig, PRESETS } from "../../cluster/membership/config.ts";
import { ActiveTime } from "../../cluster/membership/active_time.ts";
import type { MemberRecord, NodeStatus } from "../../cluster/membership/member.ts";
import {
  type Body,
  clusterTag,
  type Effect,
  type MemberEvent,
  type Packet,
  type Update,
} from "../../cluster/membership/messages.ts";
import { Swim } from "../../cluster/membership/swim.ts";
import { View } from "../../cluster/membership/view.ts";
import { SeededRandom } from "../../src/testing/seeded_random.ts";

/** The hash of the test cluster's name. */
export const CLUSTER: number = clusterTag("test");

/** The record of a member that is up; its address is made of its id. */
export function memberOf(id: string, change: Partial<MemberRecord> = {}): MemberRecord {
  return { id, uid: 100, addr: `${id}:1`, incarnation: 0, status: "up", version: 0, ...change };
}

/** A gossip update about a member, without an originator. */
export function updateOf(id: string, change: Partial<Update> = {}): Update {
  return { ...memberOf(id), from: "", isPortClosed: false, ...change };
}

/** Short forms of events: `"b up"`, `"conflict b"`, `"refused id-taken"`, `"rejected: why"`. */
export function brief(events: readonly MemberEvent[]): string[] {
  return events.map((event) => {
    if (event.kind === "status") return `${event.member.id} ${event.member.status}`;
    if (event.kind === "version") return `${event.member.id} version ${event.member.version}`;
    if (event.kind === "conflict") return `conflict ${event.known.id}`;
    if (event.kind === "refused") return `refused ${event.code}`;
    return event.kind === "rejected" ? `rejected: ${event.reason}` : event.kind;
  });
}

/** The membership view of a node named "a", which records its events. */
export class Seen extends View {
  /** The time, which {@linkcode Seen.pass} moves. */
  readonly time: ActiveTime;
  /** All events so far. */
  readonly events: MemberEvent[];
  /** Addresses that two members claim. */
  readonly contested: string[] = [];
  #now = 0;

  constructor(config: Partial<MembershipConfig> = {}, seed = 1) {
    const events: MemberEvent[] = [];
    const time = new ActiveTime(0, Infinity, () => {});
    super(memberOf("a"), {
      config: { ...PRESETS.lan, ...config },
      random: new SeededRandom(seed),
      time,
      emit: (event) => events.push(event),
      hurry: () => {},
      contested: (addr) => this.contested.push(addr),
    });
    this.time = time;
    this.events = events;
  }

  /** Advances time by `ms`, and runs the timers that are due. */
  pass(ms: number): void {
    this.time.pass(this.#now += ms);
    this.time.run();
  }

  statusOf(id: string): NodeStatus | undefined {
    return this.list.get(id)?.status;
  }

  /** Removes the recorded events, and returns them as short strings. */
  heard(): string[] {
    return brief(this.events.splice(0));
  }
}

/** The effects of a SWIM state machine, split into packets and events. */
export class Outcome {
  readonly sends: readonly (Effect & { kind: "send" })[];
  readonly events: readonly MemberEvent[];

  constructor(effects: readonly Effect[]) {
    this.sends = effects.filter((effect) => effect.kind === "send");
    this.events = effects.filter((effect) => effect.kind === "event").map(({ event }) => event);
  }

  /** The short forms of the events, those about versions left out. */
  get heard(): string[] {
    return brief(this.events).filter((text) => !text.includes(" version "));
  }

  /** The packets to an address. */
  to(addr: string): Packet[] {
    return this.sends.filter((send) => send.addr === addr).map(({ packet }) => packet);
  }

  /** The packets of a kind, with where they go. */
  ofKind<K extends Body["kind"]>(kind: K): { addr: string; body: Body & { kind: K } }[] {
    return this.sends.filter(({ packet }) => packet.body.kind === kind)
      .map(({ addr, packet }) => ({ addr, body: packet.body as Body & { kind: K } }));
  }
}

/** A single SWIM state machine, "a" at "a:1", whose peers the test simulates. */
export class Lone {
  readonly swim: Swim;
  /** The simulated time in milliseconds. */
  now = 0;

  constructor(config: Partial<MembershipConfig> = {}, seed = 1) {
    const random = new SeededRandom(seed);
    const options = { id: "a", uid: 100, addr: "a:1", cluster: CLUSTER, clusterName: "test", random };
    this.swim = new Swim({ ...options, config: { ...PRESETS.lan, ...config } }, 0);
  }

  /** Starts a state machine that sees the given members as up. */
  static with(ids: readonly string[], config: Partial<MembershipConfig> = {}, seed = 1): Lone {
    const lone = new Lone(config, seed);
    lone.swim.start(0);
    for (const id of ids) lone.swim.add(memberOf(id), 0);
    return lone;
  }

  /** Delivers a packet from a peer. */
  hear(sender: MemberRecord, body: Body, updates: readonly Update[] = [], cluster: number = CLUSTER): Outcome {
    return new Outcome(this.swim.receive({ cluster, sender, body, updates }, this.now));
  }

  /** Delivers a packet that contains only gossip updates. */
  gossip(sender: MemberRecord, ...updates: Update[]): Outcome {
    return this.hear(sender, { kind: "gossip" }, updates);
  }

  /** Advances time by `ms`, and fires each timer when it is due. `answer` receives the outgoing packets. */
  run(ms: number, answer: (addr: string, packet: Packet) => void = () => {}): Outcome {
    const until = this.now + ms;
    const effects: Effect[] = [];
    while (this.swim.nextAt <= until) {
      this.now = Math.max(this.now, this.swim.nextAt);
      const done = this.swim.advance(this.now);
      effects.push(...done);
      for (const effect of done) if (effect.kind === "send") answer(effect.addr, effect.packet);
    }
    this.now = until;
    return new Outcome(effects);
  }

  /** Simulates a process pause: skips `ms`, and only then fires the overdue timers. */
  sleep(ms: number): Outcome {
    this.now += ms;
    return new Outcome(this.swim.advance(this.now));
  }

  statusOf(id: string): NodeStatus | undefined {
    return this.swim.member(id)?.status;
  }
}

interface Flight {
  readonly at: number;
  readonly from: string;
  readonly to: string;
  readonly packet: Packet;
}

/** Several SWIM state machines on a simulated network, where each packet takes 1 ms. */
export class Machines {
  /** The machines by id. */
  readonly nodes: Map<string, Swim> = new Map();
  /** The events of all nodes as short strings, with their times. */
  readonly told: { readonly at: number; readonly id: string; readonly text: string }[] = [];
  /** Which packets get through. */
  passes: (from: string, to: string, packet: Packet) => boolean = () => true;
  now = 0;
  /** The ids of the paused nodes. Their timers and incoming packets are delayed. */
  readonly paused: Set<string> = new Set();
  #flights: Flight[] = [];
  readonly #config: MembershipConfig;
  #seed = 1;

  constructor(config: Partial<MembershipConfig> = {}) {
    this.#config = { ...PRESETS.lan, ...config };
  }

  /** Starts nodes that have all joined through the first, and lets them find each other. */
  static of(ids: readonly string[], config: Partial<MembershipConfig> = {}): Machines {
    const machines = new Machines(config);
    for (const id of ids) machines.start(id, { seeds: [`${ids[0]}:1`] });
    machines.run(3_000);
    machines.told.length = 0;
    return machines;
  }

  /** Starts a node, replacing any earlier one with the same id. */
  start(id: string, options: { uid?: number; addr?: string; seeds?: readonly string[] } = {}): Swim {
    const { uid = 100, addr = `${id}:1`, seeds = [] } = options;
    const random = new SeededRandom(this.#seed++);
    const swim = new Swim(
      { id, uid, addr, cluster: CLUSTER, clusterName: "test", config: this.#config, random },
      this.now,
    );
    this.nodes.set(id, swim);
    this.perform(id, (now) => [...swim.start(now), ...swim.join(seeds, now)]);
    return swim;
  }

  /** Calls `act` on a node's state machine, and performs the resulting effects. */
  perform(id: string, act: (now: number, swim: Swim) => Effect[]): void {
    for (const effect of act(this.now, this.nodes.get(id)!)) {
      if (effect.kind === "event") {
        this.told.push({ at: this.now, id, text: brief([effect.event])[0]! });
      } else this.#flights.push({ at: this.now + 1, from: id, to: effect.addr, packet: effect.packet });
    }
  }

  /** Advances time by `ms` for all nodes. */
  run(ms: number): void {
    const until = this.now + ms;
    for (;;) {
      const next = Math.min(...this.#awake().map(([, swim]) => swim.nextAt), ...this.#arriving().map(({ at }) => at));
      if (next > until) break;
      this.now = Math.max(this.now, next);
      this.#deliver();
      for (const [id, swim] of this.#awake()) {
        if (swim.nextAt <= this.now) this.perform(id, (now) => swim.advance(now));
      }
    }
    this.now = until;
  }

  /** One node's view of the membership, such as `"a up, b suspect"`. */
  viewOf(id: string): string {
    const swim = this.nodes.get(id)!;
    const records = [swim.self, ...swim.members].map((record) => `${record.id} ${record.status}`);
    return records.sort().join(", ");
  }

  /** The events of all nodes that match `pattern`. */
  heard(pattern: RegExp): string[] {
    return this.told.filter(({ text }) => pattern.test(text)).map(({ id, text }) => `${id}: ${text}`);
  }

  #awake(): [string, Swim][] {
    return [...this.nodes].filter(([id]) => !this.paused.has(id));
  }

  #ownerOf(addr: string): string | undefined {
    for (const [id, { self }] of this.nodes) if (self.addr === addr) return id;
    return undefined;
  }

  #arriving(): Flight[] {
    return this.#flights.filter(({ to }) => !this.paused.has(this.#ownerOf(to) ?? ""));
  }

  #deliver(): void {
    const due = this.#arriving().filter(({ at }) => at <= this.now);
    this.#flights = this.#flights.filter((flight) => !due.includes(flight));
    for (const { from, to, packet } of due) {
      const owner = this.#ownerOf(to);
      if (owner === undefined || !this.passes(from, owner, packet)) continue;
      this.perform(owner, (now, swim) => swim.receive(packet, now));
    }
  }
}
