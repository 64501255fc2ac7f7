/**
 * The failure detector of SWIM. It pings one member after another, requests indirect pings if there is no ack, and
 * suspects the member if those fail too.
 * @module
 */

import type { MembershipConfig } from "./config.ts";
import { INDIRECT_PINGS_MAX } from "./limits.ts";
import type { ActiveTime } from "./active_time.ts";
import { isAlive, type MemberRecord } from "./member.ts";
import type { Body, Identity } from "./messages.ts";
import type { View } from "./view.ts";

/** The dependencies of a prober. */
export interface ProberOptions {
  /** The membership settings. */
  readonly config: MembershipConfig;
  /** The clock. */
  readonly time: ActiveTime;
  /** The members. */
  readonly view: View;
  /** Sends something to a member; with `isFresh` over a new connection. */
  readonly send: (to: Pick<MemberRecord, "id" | "addr">, body: Body, isFresh?: boolean) => void;
  /** Called when a member answers after {@linkcode Prober.check}. */
  readonly answered: (member: MemberRecord) => void;
}

interface Probe {
  readonly target: MemberRecord;
  readonly sentAt: number;
  /** The members that were asked for an indirect ping, and have sent neither an ack nor a nack. */
  readonly silent: Set<string>;
  hasHelpers: boolean;
  /** Whether the member's port is closed. If so, a missing ack says nothing about this node's health. */
  isPortClosed: boolean;
}

/** A ping that this node sends because another, the asker, had no answer itself. */
interface IndirectPing {
  readonly asker: MemberRecord;
  readonly sequence: number;
  readonly target: Identity;
}

/** Pings members, and suspects those that answer neither directly nor through a helper. */
export class Prober {
  readonly #options: ProberOptions;
  readonly #probes: Map<number, Probe> = new Map();
  readonly #indirectPings: Map<number, IndirectPing> = new Map();
  // The uid tells one run of a node from another.
  readonly #roundTrips: Map<string, { readonly uid: number; readonly ms: number }> = new Map();
  /** The ids of the members that are being checked. */
  readonly #checked: Set<string> = new Set();
  #sequence = 0;

  constructor(options: ProberOptions) {
    this.#options = options;
  }

  /** The round-trip time in ms of a live member's last direct ack, if there was one. */
  roundTripOf(member: MemberRecord): number | undefined {
    const known = this.#roundTrips.get(member.id);
    return known?.uid === member.uid && isAlive(member) ? known.ms : undefined;
  }

  /** Probes the next member; the probes of several members may be under way, so a silent one delays nobody. */
  probe(): void {
    const target = this.#options.view.list.nextTarget();
    if (target !== undefined) this.#probe(target, false);
  }

  /**
   * Probes a live member whose port is closed, out of turn. When many members die at once, each probe reveals more
   * closed ports among its helpers. A closed port alone raises no suspicion, because a firewall may be refusing only
   * this node.
   */
  portClosed(member: MemberRecord): void {
    let isProbed = false;
    for (const probe of this.#probes.values()) {
      // A dead helper cannot send a nack, which must not count against this node's health.
      probe.silent.delete(member.id);
      if (probe.target.id !== member.id) continue;
      probe.isPortClosed = true;
      isProbed = true;
    }
    if (!isProbed) this.#probe(member, true);
  }

  /** Probes a member out of turn, and again until it answers or is down. Its first answer is reported. */
  check(member: MemberRecord): void {
    if (this.#checked.has(member.id)) return;
    this.#checked.add(member.id);
    this.#probeChecked(member.id);
  }

  #probeChecked(id: string): void {
    const { config, time, view } = this.#options;
    const member = view.list.get(id);
    if (member === undefined || !isAlive(member)) return void this.#checked.delete(id);
    // A suspect has to refute first, and further probes of it would only count against this node's health.
    if (member.status === "up") this.#probe(member, false);
    time.schedule(view.awareness.scale(config.probeIntervalMs), () => this.#checked.has(id) && this.#probeChecked(id));
  }

  #probe(target: MemberRecord, isPortClosed: boolean): void {
    const { config, time, view: { awareness }, send } = this.#options;
    const sequence = ++this.#sequence;
    this.#probes.set(sequence, { target, sentAt: time.now, silent: new Set(), hasHelpers: false, isPortClosed });
    send(target, { kind: "ping", sequence, target: { id: target.id, uid: target.uid } });
    time.schedule(awareness.scale(config.probeTimeoutMs), () => this.#askOthers(sequence));
    time.schedule(awareness.scale(config.probeIntervalMs), () => this.#conclude(sequence));
  }

  /** A member has answered, to this node or through another. */
  acked(sequence: number, from: MemberRecord): void {
    const indirect = this.#indirectPings.get(sequence);
    if (indirect !== undefined) {
      if (!isOf(indirect.target, from)) return;
      this.#indirectPings.delete(sequence);
      return this.#options.send(indirect.asker, { kind: "ack", sequence: indirect.sequence });
    }
    const probe = this.#probes.get(sequence);
    // Acks only count from the target, in the run that was probed, and from helpers that were asked.
    if (probe === undefined || !(isOf(probe.target, from) || probe.silent.has(from.id))) return;
    this.#probes.delete(sequence);
    this.#options.view.awareness.apply(-1);
    if (isOf(probe.target, from)) this.#measure(from, probe.sentAt);
    if (this.#checked.delete(probe.target.id)) this.#options.answered(probe.target);
  }

  /** A helper's indirect ping failed too. Its nack shows that this node is not the one that is cut off. */
  nacked(sequence: number, from: MemberRecord): void {
    this.#probes.get(sequence)?.silent.delete(from.id);
  }

  /** Pings a member for another node, which had no answer itself (SWIM, section 3.1, "ping-req"). */
  pingFor(asker: MemberRecord, sequence: number, target: Identity & { readonly addr: string }): void {
    const { config, time, send } = this.#options;
    const own = ++this.#sequence;
    this.#indirectPings.set(own, { asker, sequence, target });
    if (this.#indirectPings.size > INDIRECT_PINGS_MAX) {
      this.#indirectPings.delete(this.#indirectPings.keys().next().value!);
    }
    send(target, { kind: "ping", sequence: own, target: { id: target.id, uid: target.uid } });
    // Send the nack early enough to arrive before the asker's probe ends.
    const nackMs = (config.probeIntervalMs - config.probeTimeoutMs) * 0.6;
    // No answer yet: the open connection of this node may be dead, so it pings over a new one, too.
    time.schedule(nackMs / 2, () => {
      if (!this.#indirectPings.has(own)) return;
      send(target, { kind: "ping", sequence: own, target: { id: target.id, uid: target.uid } }, true);
    });
    time.schedule(nackMs, () => {
      if (this.#indirectPings.delete(own)) send(asker, { kind: "nack", sequence });
    });
  }

  #measure({ id, uid }: Identity, sentAt: number): void {
    const { time, view } = this.#options;
    this.#roundTrips.set(id, { uid, ms: time.now - sentAt });
    // There are more entries than live members, so some are of members that have gone.
    if (this.#roundTrips.size <= view.list.alive) return;
    for (const other of this.#roundTrips.keys()) {
      const known = view.list.get(other);
      if (known === undefined || !isAlive(known)) this.#roundTrips.delete(other);
    }
  }

  #askOthers(sequence: number): void {
    const probe = this.#probes.get(sequence);
    if (probe === undefined) return;
    const { config, view, send } = this.#options;
    const { id, uid, addr } = probe.target;
    // The open connection may be dead although the member is alive: a firewall that was restarted silently drops what
    // belongs to older connections. So the member is pinged over a new one, too, and an answer to either ping counts.
    send(probe.target, { kind: "ping", sequence, target: { id, uid } }, true);
    const helpers = view.list.pick(config.indirectProbes, (record) => record.id !== id && record.status === "up");
    probe.hasHelpers = helpers.length > 0;
    for (const helper of helpers) {
      probe.silent.add(helper.id);
      send(helper, { kind: "ping-req", sequence, target: { id, uid }, addr });
    }
  }

  #conclude(sequence: number): void {
    const probe = this.#probes.get(sequence);
    if (probe === undefined) return;
    this.#probes.delete(sequence);
    const { view } = this.#options;
    const { target, hasHelpers, silent, isPortClosed } = probe;
    const known = view.list.get(target.id);
    // The member has restarted meanwhile, or is gone: this probe says nothing about it, nor about this node.
    if (known === undefined || known.uid !== target.uid || !isAlive(known)) return;
    // Lifeguard, section IV.A: each missing nack counts against local health, as does a failed probe without helpers.
    if (hasHelpers) view.awareness.apply(silent.size);
    else if (!isPortClosed) view.awareness.apply(1);
    view.suspect(target.id, false);
  }
}

/** Whether an ack comes from the probed member. A uid of 0 means unknown, and matches any run. */
function isOf({ id, uid }: Identity, from: MemberRecord): boolean {
  return from.id === id && (from.uid === uid || uid === 0);
}
