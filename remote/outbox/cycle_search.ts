/**
 * Finds the cycles of tells that pass through other nodes.
 *
 * A mailbox that holds back remote tells while its actor stands still sends a probe to their senders' nodes. There the
 * probe goes to the actors whose handlers wait with such tells, then to those that wait for them with a tell or an ask,
 * and so on. A probe that returns has proved a cycle, and the mailbox releases the tells of the channel through
 * which the probe has left. In a pipeline no probe returns, so a pipeline keeps its backpressure.
 *
 * Every stalled mailbox sends probes, and an actor passes on only one that outranks those that it has just seen. So an
 * actor passes on few of them, however many there are. The ranks are random, so each mailbox gets its turn.
 * @module
 */

import {
  type BlockedSender,
  type Cell,
  type ClockTimer,
  enveloped,
  Overflow,
  type Random,
  scheduleInBackground,
  type TellOrigin,
  type Waiter,
  waitsOf,
} from "../../src/actor/spi.ts";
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

/** The rank of the last probe that has left each actor, and until when it stops lower ones. */
const lastProbes: WeakMap<Cell, { readonly rank: number; readonly until: number }> = new WeakMap();

/** The server's end of a connection, as a search needs it. */
export interface ProbeLink<M> {
  readonly random: Random;
  /** Sends a probe to the sender of a message. */
  sendProbe(message: M, probe: CycleProbe): void;
}

/** A message that has arrived through a connection. */
interface ArrivedMessage {
  readonly window: object;
  readonly size: number;
}

/** Where a remote message has come from. */
export class RemoteOrigin<M extends ArrivedMessage = ArrivedMessage> implements TellOrigin {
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
    return 1 + Math.floor(this.#message.size / BYTES_PER_TELL);
  }

  waits(tell: Waiter): void {
    if (!searches.has(tell.to)) searches.set(tell.to, new CycleSearch(tell.to, this.#link.random));
    searches.get(tell.to)!.add(tell);
  }

  /** Sends a probe to the node of the message's sender. */
  send(probe: CycleProbe): void {
    this.#link.sendProbe(this.#message, probe);
  }
}

/** Passes a probe to the senders that wait for its connection, and on to those that wait for them. */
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
    if (searches.get(cell)?.hasReturned({ ...probe, path: earlier }) || !outranks(cell, probe.rank)) continue;
    const path = [...earlier, cell.id].slice(0, PATH_MAX);
    const { local, remote } = waitingFor(cell);
    for (const origin of remote) origin.send({ ...probe, path });
    for (const sender of local) if (!paths.has(sender)) paths.set(sender, path);
  }
}

/** Whether a probe of this rank may leave an actor. */
function outranks(cell: Cell, rank: number): boolean {
  const last = lastProbes.get(cell);
  const now = cell.runtime.clock.now();
  if (last !== undefined && (rank === last.rank || (rank < last.rank && now < last.until))) return false;
  lastProbes.set(cell, { rank, until: now + PAUSE_MIN_MS });
  return true;
}

/** Who waits for room in the mailbox of `cell`, or for its reply: handlers of this thread, and remote senders. */
function waitingFor(cell: Cell): { local: Cell[]; remote: RemoteOrigin[] } {
  const { mailbox } = cell;
  // Only the entries that were read ahead can be listed. The next probe finds the others.
  mailbox.readAll();
  const asks = [cell.loop.openAsk, ...mailbox.list().map((entry) => enveloped(entry).ask)];
  const senders = new Set<Cell | undefined>();
  const origins: (TellOrigin | undefined)[] = [];
  for (let waiter = mailbox.senderQueueIfAny?.first; waiter !== undefined; waiter = waiter.next) {
    if (waiter.isDone) continue;
    senders.add(waiter.from);
    origins.push(waiter.origin);
    asks.push(enveloped(waiter.queued).ask);
  }
  for (const ask of asks) {
    if (ask?.isDone !== false) continue;
    senders.add(ask.asker);
    origins.push(ask.origin);
  }
  const isWaiting = (sender: Cell | undefined): sender is Cell =>
    sender?.isBusy === true && waitsOf(sender).some(({ to, isDone }) => to === cell && !isDone);
  return { local: [...senders].filter(isWaiting), remote: onePerChannel(origins.filter((it) => it !== undefined)) };
}

function onePerChannel(origins: readonly TellOrigin[]): RemoteOrigin[] {
  return [...new Map(origins.map((origin) => [origin.channel, origin as RemoteOrigin])).values()];
}

/** The remote tells that wait for one mailbox, and the probes that it has sent for them. It ends with the last tell. */
class CycleSearch {
  readonly #cell: Cell;
  readonly #random: Random;
  readonly #forgetEnd: () => void;
  #timer: ClockTimer | undefined;
  #tells: Waiter[] = [];
  /** The actor's turn at the last check. */
  #turn: number;
  #pauseMs = PAUSE_MIN_MS;
  /** The id of the probes of that turn, and the channels through which they have left. */
  #sent: { readonly id: number; readonly channels: object[] } | undefined;

  constructor(cell: Cell, random: Random) {
    this.#cell = cell;
    this.#random = random;
    this.#turn = cell.mailbox.taken;
    this.#forgetEnd = cell.onClosed(() => this.#timer?.cancel());
    this.#schedule();
  }

  add(tell: Waiter): void {
    this.#tells.push(tell);
  }

  /** Whether a probe that has reached the actor is its own. If so, the cycle's tells are released. */
  hasReturned({ id, via, path }: CycleProbe): boolean {
    if (id !== this.#sent?.id) return false;
    if (this.#cell.mailbox.taken === this.#turn) this.#resolve(this.#sent.channels[via], path);
    return true;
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
    this.#timer = scheduleInBackground(this.#cell.runtime.clock, this.#pauseMs, () => this.#check());
  }

  #check(): void {
    const cell = this.#cell;
    this.#tells = this.#tells.filter(({ isDone }) => !isDone);
    if (this.#tells.length === 0) {
      searches.delete(cell);
      return this.#forgetEnd();
    }
    if (cell.mailbox.taken === this.#turn) {
      if (cell.isBusy) this.#sendProbes();
      this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS);
    } else {
      this.#turn = cell.mailbox.taken;
      this.#pauseMs = PAUSE_MIN_MS;
      this.#sent = undefined;
    }
    this.#schedule();
  }

  #sendProbes(): void {
    const { id, channels } = this.#sent ??= { id: this.#random.next(), channels: [] };
    const rank = this.#random.next();
    lastProbes.set(this.#cell, { rank, until: this.#cell.runtime.clock.now() + PAUSE_MIN_MS });
    for (const origin of onePerChannel(this.#tells.map(({ origin }) => origin!))) {
      if (!channels.includes(origin.channel)) channels.push(origin.channel);
      origin.send({ id, rank, via: channels.indexOf(origin.channel), path: [this.#cell.id] });
    }
  }
}
