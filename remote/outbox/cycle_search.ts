/**
 * Finds the cycles of tells that pass through other nodes.
 *
 * A mailbox that holds back remote tells while its actor stands still sends a probe to their senders' nodes. There the
 * probe goes to the actors whose handlers wait with such tells, then to the senders that wait for those actors, and so
 * on. A probe that returns has proved a cycle, and the mailbox releases the tells of the channel through which the probe
 * has left. In a pipeline no probe returns, so a pipeline keeps its backpressure.
 *
 * Every stalled mailbox sends probes, and each passes on only a probe that outranks all that it has seen since its own.
 * So a mailbox passes on few of them, however many there are. The ranks are random, so each mailbox gets its turn.
 * @module
 */

import {
  type BlockedSender,
  type Cell,
  Overflow,
  type Random,
  scheduleInBackground,
  type TellOrigin,
  type Waiter,
  waitsOf,
} from "../../src/spi.ts";
import type { CycleProbe } from "../wire/cycle_probe.ts";

/** How long an actor stands still before its first probe. The pause then doubles. */
const PAUSE_MIN_MS = 50;
const PAUSE_MAX_MS = 1_000;

/** For how many turns a cycle's channel may overflow. Otherwise each turn would have to wait for a probe. */
const PASS_TURNS = 256;

/** How many actors a probe names: one more than a message lists. */
const PATH_MAX = 9;

/** The bytes of a remote tell that count as one more tell in an overflow, which so holds about 200 MB at most. */
const BYTES_PER_TELL = 2_048;

const searches: WeakMap<Cell, CycleSearch> = new WeakMap();

/** The server's end of a connection, as a search needs it. */
export interface ProbeLink<M> {
  readonly random: Random;
  /** Sends a probe to the sender of a message. */
  sendProbe(message: M, probe: CycleProbe): void;
}

/** A tell that has arrived through a connection. */
interface ArrivedTell {
  readonly window: object;
  readonly envelope: { readonly payload: Uint8Array };
}

/** Where a remote tell has come from. */
export class RemoteOrigin<M extends ArrivedTell = ArrivedTell> implements TellOrigin {
  readonly #link: ProbeLink<M>;
  readonly #message: M;

  constructor(link: ProbeLink<M>, message: M) {
    this.#link = link;
    this.#message = message;
  }

  get channel(): object {
    return this.#message.window;
  }

  get weight(): number {
    return 1 + Math.floor(this.#message.envelope.payload.length / BYTES_PER_TELL);
  }

  waits(tell: Waiter): void {
    if (!searches.has(tell.to)) searches.set(tell.to, new CycleSearch(tell.to, this.#link.random));
    searches.get(tell.to)!.add(tell);
  }

  /** Sends a probe to the node of the tell's sender. */
  send(probe: CycleProbe): void {
    this.#link.sendProbe(this.#message, probe);
  }
}

/** Passes a probe to senders that wait for the connection on which it has arrived, and on to those that wait for them. */
export function followProbe(probe: CycleProbe, senders: Iterable<BlockedSender | TellOrigin>): void {
  const paths = new Map<Cell, readonly string[]>();
  const relayed: TellOrigin[] = [];
  for (const sender of senders) {
    if (!("cell" in sender)) relayed.push(sender);
    else if (sender.cell.isBusy && sender.cell.mailbox.taken === sender.turn) paths.set(sender.cell, probe.path);
  }
  for (const origin of onePerChannel(relayed)) origin.send(probe);
  // Iterating over a map also visits entries that are added meanwhile.
  for (const [cell, earlier] of paths) {
    const search = searches.get(cell);
    if (search?.receive({ ...probe, path: earlier }) === "ended") continue;
    const path = [...earlier, cell.id].slice(0, PATH_MAX);
    for (const origin of search?.origins ?? []) origin.send({ ...probe, path });
    for (const sender of localSendersOf(cell)) if (!paths.has(sender)) paths.set(sender, path);
  }
}

/** The actors of this thread whose current handlers wait for room in the mailbox of `cell`. */
function localSendersOf(cell: Cell): Cell[] {
  const senders = new Set<Cell>();
  for (let waiter = cell.mailbox.senderQueueIfAny?.first; waiter !== undefined; waiter = waiter.next) {
    if (waiter.from?.isBusy && !waiter.isDone) senders.add(waiter.from);
  }
  return [...senders].filter((sender) => waitsOf(sender).some(({ to, isDone }) => to === cell && !isDone));
}

function onePerChannel(origins: readonly TellOrigin[]): RemoteOrigin[] {
  return [...new Map(origins.map((origin) => [origin.channel, origin as RemoteOrigin])).values()];
}

/** The remote tells that wait for one mailbox, and the probes that it has sent for them. It ends with the last tell. */
class CycleSearch {
  readonly #cell: Cell;
  readonly #random: Random;
  #tells: Waiter[] = [];
  /** The actor's turn at the last check. */
  #turn: number;
  #pauseMs = PAUSE_MIN_MS;
  /** The id of the probes of that turn, and the channels through which they have left. */
  #sent: { readonly id: number; readonly channels: object[] } | undefined;
  #highestRank = -1;

  constructor(cell: Cell, random: Random) {
    this.#cell = cell;
    this.#random = random;
    this.#turn = cell.mailbox.taken;
    this.#schedule();
  }

  /** One origin for each channel that has a waiting tell. */
  get origins(): RemoteOrigin[] {
    return onePerChannel(this.#tells.filter(({ isDone }) => !isDone).map(({ origin }) => origin!));
  }

  add(tell: Waiter): void {
    this.#tells.push(tell);
  }

  /** Handles a probe that has reached the actor, and decides whether the probe travels on. */
  receive({ id, rank, via, path }: CycleProbe): "passed" | "ended" {
    if (id === this.#sent?.id) {
      if (this.#cell.mailbox.taken === this.#turn) this.#resolve(this.#sent.channels[via], path);
      return "ended";
    }
    if (rank <= this.#highestRank) return "ended";
    this.#highestRank = rank;
    return "passed";
  }

  #resolve(channel: object | undefined, [first = this.#cell.id, ...others]: readonly string[]): void {
    const tells = this.#tells.filter(({ origin, isDone }) => origin!.channel === channel && !isDone);
    if (tells.length === 0) return;
    const overflow = Overflow.of(this.#cell);
    if (overflow.fits(tells[0]!)) {
      overflow.release(tells, { sender: channel, lastTurn: this.#turn + PASS_TURNS, left: Infinity });
    } else overflow.refuseIfStuck(tells, [first, ...others.reverse()].map((id) => ({ id })));
  }

  #schedule(): void {
    scheduleInBackground(this.#cell.runtime.clock, this.#pauseMs, () => this.#check());
  }

  #check(): void {
    const cell = this.#cell;
    this.#tells = this.#tells.filter(({ isDone }) => !isDone);
    if (this.#tells.length === 0) return void searches.delete(cell);
    if (cell.mailbox.taken === this.#turn) {
      if (cell.isBusy) this.#sendProbes();
      this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS);
    } else {
      this.#turn = cell.mailbox.taken;
      this.#pauseMs = PAUSE_MIN_MS;
      this.#sent = undefined;
      this.#highestRank = -1;
    }
    this.#schedule();
  }

  #sendProbes(): void {
    const { id, channels } = this.#sent ??= { id: this.#random.next(), channels: [] };
    const rank = this.#random.next();
    this.#highestRank = rank;
    for (const origin of this.origins) {
      if (!channels.includes(origin.channel)) channels.push(origin.channel);
      origin.send({ id, rank, via: channels.indexOf(origin.channel), path: [this.#cell.id] });
    }
  }
}
