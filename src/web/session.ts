/**
 * One WebSocket of a client, with its calls and subscriptions.
 * @module
 */

import { textHash } from "../durable/spi.ts";
import { type ClockTimer, TAGGED, waitAtMost } from "../spi.ts";
import {
  type Call,
  type ClientFrame,
  SERVER_FAILED,
  type ServerFrame,
  type Subscribe,
  TOKEN_REFUSED,
} from "./browser/wire.ts";
import { Connection, type Connections, type Dismissal } from "./connections.ts";
import { INVALID_USER, UNCHECKED_TOKEN, UncheckedToken } from "./door.ts";
import { type ClientFailure, refusal, unavailable } from "./failure.ts";
import { isLonger, parseFrame } from "./frames.ts";
import { DRAIN_POLL_MS, HELLO_MS, OPENING_MS, UNREAD_FRAMES_MAX, UNSENT_BYTES_MAX, WAIT_MS } from "./limits.ts";
import { frameOf, SocketOutlet } from "./socket_outlet.ts";
import type { GatewaySocket, SocketListener } from "./upgrade.ts";
import type { Receiver } from "./values.ts";

/** Why a socket is closed. The codes are 4000 and the nearest status of HTTP. */
const GOODBYES = {
  malformed: [4400, "The frame is not valid"],
  refused: [TOKEN_REFUSED, "The token is missing, wrong or expired"],
  silent: [4408, "The client has been silent for too long"],
  large: [4413, "The frame is too large"],
  fast: [4429, "The client sends too many frames"],
  expired: [4440, "The user must sign in again"],
  invalid: [SERVER_FAILED, INVALID_USER],
  unchecked: [4502, UNCHECKED_TOKEN],
  closing: [4503, "The server is not available"],
  slow: [4504, "The server's authenticate() has taken too long"],
} as const;

/** Beats without a frame after which a socket is pinged. One more, and it is closed. */
const PING_BEATS = 2;

/** Beats after which a socket whose client does not confirm a close no longer counts against the limit. */
const CLOSED_BEATS = 3;

/** Reads the frames of a socket, and keeps it within its limits. */
export class Session extends Connection implements SocketListener {
  readonly #subscriptions: Map<number, SocketOutlet> = new Map();
  /** The handshake's request, until it has been given to `authenticate`. */
  #request: Request | undefined;
  #socket: GatewaySocket | undefined;
  #state: "open" | "closing" | "closed" = "open";
  /** Until the user is known, it closes the socket. Later it looks whether a full socket has room again. */
  #timer: ClockTimer | undefined;
  #readsTags = false;
  #silentBeats = 0;
  /** How many frames the client may send at once, as of `#heardAt`. */
  #allowance = 0;
  #heardAt = -Infinity;
  /** An upper bound of the bytes that are unsent. Asking the socket each time would slow a broadcast down. */
  #unsentBytes = 0;
  #isFull = false;
  #unreadFrames = 0;
  /** The subscriptions that are being checked, including those that the client has ended meanwhile. */
  #checks = 0;

  /** @throws {ClientFailure} If there is no place for it. */
  constructor(connections: Connections, request: Request) {
    super(connections);
    // Deno closes the request with the upgrade.
    this.#request = new Request(request.url, { headers: request.headers });
    this.#timer = connections.door.clock.schedule(HELLO_MS, () => this.#giveUp());
  }

  open(socket: GatewaySocket): void {
    this.#socket = socket;
    if (this.#state !== "open") socket.close(...GOODBYES.closing);
  }

  message(data: unknown): void {
    if (this.#state !== "open") return;
    const { limits, door } = this.connections;
    if (typeof data !== "string") return this.#close("malformed");
    if (isLonger(data, limits.frameBytes)) return this.#close("large");
    const frame = parseFrame(data);
    if (frame?.op === "hello" && this.#request !== undefined) return this.#greet(frame);
    if (frame === undefined || frame.op === "hello" || this.user === undefined) return this.#close("malformed");
    const now = door.clock.now();
    const earned = (now - this.#heardAt) * limits.framesPerSecond / 1_000;
    this.#allowance = Math.min(this.#allowance + earned, limits.framesPerSecond) - 1;
    this.#heardAt = now;
    if (this.#allowance < 0 || (this.isFull() && ++this.#unreadFrames > UNREAD_FRAMES_MAX)) return this.#close("fast");
    this.#silentBeats = 0;
    this.#handle(frame);
  }

  closed(): void {
    this.#stop();
    this.#state = "closed";
    // Its open calls continue, so it counts against the limit of sockets until they are answered.
    if (this.calls === 0) this.release();
  }

  beat(): void {
    this.#silentBeats++;
    if (this.#state === "closing" && this.#silentBeats >= CLOSED_BEATS) this.closed();
    else if (this.#silentBeats > PING_BEATS) this.#close("silent");
    else if (this.#silentBeats === PING_BEATS) this.#send({ ping: true });
  }

  dismiss(why: Dismissal): void {
    this.#close(why);
  }

  /** Whether the socket has too much unsent. When that is over, the subscriptions are woken. */
  isFull(): boolean {
    if (this.#isFull || this.#unsentBytes < UNSENT_BYTES_MAX) return this.#isFull;
    this.#unsentBytes = this.#socket!.bufferedAmount;
    if (this.#unsentBytes < UNSENT_BYTES_MAX || this.#state !== "open") return false;
    this.#timer = this.connections.door.clock.schedule(DRAIN_POLL_MS, () => {
      this.#isFull = false;
      if (this.isFull()) return;
      this.#unreadFrames = 0;
      // Each that is served goes to the end of the line, so that a busy one starves no other.
      for (const [n, outlet] of [...this.#subscriptions]) {
        if (this.isFull()) break;
        if (this.#subscriptions.delete(n)) this.#subscriptions.set(n, outlet);
        outlet.wake();
      }
    });
    return this.#isFull = true;
  }

  /** Writes a frame, unless the socket is closing. */
  write(text: string): void {
    if (this.#state !== "open") return;
    this.#unsentBytes += 3 * text.length;
    try {
      this.#socket!.send(text);
    } catch {
      // The peer has gone, and the runtime is about to say so. Other readers of the same event must not notice.
      this.#close("closing");
    }
  }

  /** Ends a subscription. */
  unsubscribe(n: number, failure?: ClientFailure): void {
    this.#subscriptions.get(n)?.close();
    if (this.#subscriptions.delete(n) && failure !== undefined) this.#fail(n, failure);
  }

  #fail(n: number, { failure, hasTags }: ClientFailure): void {
    this.write(frameOf(n, "error", (hasTags ? TAGGED : "") + JSON.stringify(failure)));
  }

  #send(frame: ServerFrame): void {
    this.write(JSON.stringify(frame));
  }

  /** The user is not known in time. */
  #giveUp(): void {
    if (this.#request !== undefined) return this.#close("silent");
    const error = new Error(`authenticate() has not answered within ${HELLO_MS} ms of the opening of a socket`);
    this.connections.door.report("authenticate a client", error);
    this.#close("slow");
  }

  #greet({ token, tags }: Extract<ClientFrame, { op: "hello" }>): void {
    this.#readsTags = tags !== undefined;
    const request = this.#request!;
    this.#request = undefined;
    this.signIn(token, request).then(({ id }) => {
      this.#timer?.cancel();
      this.#timer = undefined;
      const { frameBytes, framesPerSecond } = this.connections.limits;
      this.#send({ ready: { user: textHash(id), frameBytes, framesPerSecond } });
    }, (failure: ClientFailure) => {
      if (failure instanceof UncheckedToken) this.#close("unchecked");
      else if (failure.status === 401) this.#close("refused");
      else this.#close(failure.status === 500 ? "invalid" : "closing");
    });
  }

  #handle(frame: ClientFrame): void {
    switch (frame.op) {
      case "hello":
      case "pong":
        return;
      case "ping":
        return this.#send({});
      case "more":
        return this.#subscriptions.get(frame.n)?.grant(frame.credit);
      case "end":
        return this.unsubscribe(frame.n);
      case "follow":
      case "output":
      case "live":
      case "presence":
        return this.#subscribe(frame.n, { ...frame, readsTags: this.#readsTags });
      default:
        return this.#call(frame.n, { ...frame, readsTags: this.#readsTags });
    }
  }

  #call(n: number, call: Call & Receiver): void {
    const { limits, isClosing } = this.connections;
    const fail = (failure: ClientFailure) => this.#fail(n, failure);
    if (isClosing || this.isFull()) {
      fail(unavailable());
      if (isClosing && this.calls === 0) this.#close("closing");
      return;
    }
    if (this.calls >= limits.calls) return fail(refusal(429, `A socket can have ${limits.calls} open calls`, true));
    this.calls++;
    this.#perform(call)
      .then((text) => this.write(frameOf(n, "reply", text)), fail)
      .then(() => {
        this.answered();
        if (this.#state === "closed") this.closed();
      });
  }

  async #perform(call: Call & Receiver): Promise<string | undefined> {
    const { door, sources } = this.connections;
    const outlets = [...this.#subscriptions.values()].filter(({ request }) => {
      return request.kind === call.kind && request.key === call.key;
    });
    const openingsOf = (op: Subscribe["op"]) =>
      outlets.flatMap(({ request, opening }) => request.op === op && opening ? [opening.promise] : []);
    const [followers, presences] = [openingsOf("follow"), openingsOf("presence")];
    if (presences.length > 0) await waitAtMost(door.clock, OPENING_MS, Promise.all(presences));
    // Once a follower is open, it misses nothing that this node sends. Its checks end within `WAIT_MS`.
    if (followers.length > 0) await Promise.all(followers);
    if (call.op !== "setPresence") return await door.call(this.user!, call);
    try {
      const text = await door.within(WAIT_MS, sources.checkPresence(this.user!, call));
      const present = outlets.filter(({ request }) => request.op === "presence");
      // The client's subscription waits for its next try.
      if (present.length === 0 || !present.every((outlet) => outlet.setPresence(text))) throw unavailable();
      return undefined;
    } catch (error) {
      throw door.failure(error, call);
    }
  }

  #subscribe(n: number, request: Subscribe & Receiver): void {
    const { limits: { subscriptions: most }, door, sources } = this.connections;
    if (this.#subscriptions.has(n)) return this.#close("malformed");
    if (this.#subscriptions.size >= most || this.#checks >= 2 * most) {
      const isTransient = this.#subscriptions.size < most || undefined;
      return this.#send({ n, error: refusal(429, `A socket can have ${most} subscriptions`, isTransient).failure });
    }
    const outlet = new SocketOutlet(this, n, request);
    this.#subscriptions.set(n, outlet);
    this.#checks++;
    sources.check(this.user!, request)
      .finally(() => this.#checks--)
      .then((open) => this.#subscriptions.get(n) === outlet && outlet.attach(open(outlet)))
      .catch((error) => this.#subscriptions.get(n) === outlet && outlet.ended(door.endOf(error, request)));
  }

  #close(why: keyof typeof GOODBYES): void {
    if (this.#state !== "open") return;
    this.#stop();
    this.#state = "closing";
    this.#silentBeats = 0;
    if (this.#socket === undefined) return this.closed();
    const [code, reason] = GOODBYES[why];
    this.#socket.close(code, reason);
  }

  #stop(): void {
    this.#timer?.cancel();
    for (const n of this.#subscriptions.keys()) this.unsubscribe(n);
  }
}
