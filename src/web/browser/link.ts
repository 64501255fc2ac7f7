/**
 * The one socket of a client, and the next when that is lost.
 * @module
 */

import { valueOfTrustedText } from "../../values/tags.ts";
import { PAUSE_MAX_MS, PAUSE_MIN_MS, PING_AFTER_MS, PONG_MS } from "./limits.ts";
import { type Login, Logins, NOBODY, type Token } from "./logins.ts";
import { Pacer } from "./pacer.ts";
import type { ClientSocket, Platform } from "./platform.ts";
import type { ClientStatus } from "./types.ts";
import {
  type Call,
  type ClientFrame,
  type Failure,
  type Ready,
  SERVER_FAILED,
  type ServerFrame,
  type Subscribe,
  TOKEN_REFUSED,
} from "./wire.ts";

/** A call or a subscription. It outlives sockets, but not its user. */
export interface Exchange {
  login: Login;
  /** Whether it acts in the name of its user, rather than only reads. */
  readonly isCall?: boolean;
  /** The frame that opens it. Called when that is written: on each socket, and after each transient failure. */
  begin(): Call | Subscribe;
  /** Gets each frame with its number, except errors. */
  receive(frame: ServerFrame, text: string): void;
  /** The try is over, for this reason or with its socket. Another one may follow. */
  interrupt(failure?: Failure): void;
  /** It is over, for this reason or because the client was closed. */
  end(failure?: Failure): void;
}

/** Where a link leads, and who hears how it is. */
export interface LinkOptions {
  url(): string | URL;
  token(): Token;
  onStatus(status: ClientStatus): void;
  onRetry(failure: Failure): void;
}

interface Open {
  readonly exchange: Exchange;
  failures: number;
  /** The socket on which it was last opened. */
  socket?: ClientSocket | undefined;
  cancelRetry?: () => void;
}

/** Connects when there is something to do, keeps to the gateway's pace, and opens every exchange on each socket. */
export class Link {
  readonly platform: Platform;
  readonly logins: Logins;
  /** Why the last socket was lost, until another is ready. */
  trouble: Failure | undefined;
  readonly #options: LinkOptions;
  readonly #open: Map<number, Open> = new Map();
  #lastNumber = 0;
  #status: ClientStatus = "disconnected";
  #isClosed = false;
  #socket: ClientSocket | undefined;
  /** Undefined until the token is accepted on this socket. */
  #ready: Ready | undefined;
  /** Undefined whenever `#ready` is. */
  #pacer: Pacer | undefined;
  #failures = 0;
  #wasRefused = false;
  #heardAt = 0;
  /** Cancels the timer of the next ping, or of the next dial. */
  #cancelTimer: (() => void) | undefined;

  constructor(platform: Platform, options: LinkOptions) {
    this.platform = platform;
    this.#options = options;
    this.logins = new Logins(options.token);
  }

  /** Opens an exchange, and returns its number. It hears nothing before this has returned. */
  add(exchange: Exchange): number {
    const n = ++this.#lastNumber;
    this.#open.set(n, { exchange, failures: 0 });
    if (this.#ready) this.#begin(n);
    else {
      queueMicrotask(() => {
        if (this.#isClosed) this.#endAll();
        else if (this.#status === "disconnected") this.#dial();
      });
    }
    return n;
  }

  /** Forgets an exchange. */
  remove(n: number): void {
    this.#open.get(n)?.cancelRetry?.();
    this.#open.delete(n);
  }

  /** Forgets a subscription, and tells the gateway if that knows of it. */
  cancel(n: number): void {
    const socket = this.#open.get(n)?.socket;
    this.remove(n);
    if (socket && socket === this.#socket) this.#pacer?.add(() => this.#send({ op: "end", n }));
  }

  /** Lets the gateway send more items of a subscription on this socket. */
  grant(n: number, credit: number): void {
    this.#pacer?.add(() => this.#open.has(n) && this.#send({ op: "more", n, credit }));
  }

  /** Says so if frames wait because of the gateway's pace. */
  backlog(): string | undefined {
    if (!this.#pacer?.isBehind) return undefined;
    return `The client has more to send than the gateway's limit of ${this.#ready!.framesPerSecond} framesPerSecond`;
  }

  close(): void {
    this.#isClosed = true;
    this.#endAll();
  }

  #dial(): void {
    if (this.#open.size === 0) return this.#rest();
    this.#setStatus("connecting");
    let socket: ClientSocket;
    /** Why it has closed, unless the gateway says so. Browsers hide the status of a failed handshake. */
    let why: string;
    try {
      const url = this.#options.url();
      why = `Cannot connect to ${url}: the server is unreachable, has no gateway there, or does not list this origin`;
      socket = this.#socket = this.platform.open(url);
    } catch (error) {
      return this.#endAll({ outcome: "not-delivered", message: `Cannot connect to the gateway: ${error}` });
    }
    let login: Login | undefined;
    socket.onopen = async () => {
      why = "The connection was lost";
      // An earlier token is tried first, to learn which user the waiting calls belong to.
      const waiting = [...this.#open.values()].map(({ exchange }) => exchange.login);
      login = waiting.find(({ isChecked }) => !isChecked) ?? this.logins.now();
      try {
        const token = await this.logins.tokenOf(login) ?? undefined;
        if (socket === this.#socket) socket.send(JSON.stringify({ op: "hello", token, tags: 1 }));
      } catch (error) {
        login.isChecked = true;
        if (socket === this.#socket) this.#redial(`Cannot get a token: ${error}`);
      }
    };
    socket.onmessage = ({ data }: { data: string }) => this.#receive(data, login!);
    socket.onclose = ({ code, reason }: { code: number; reason: string }) => {
      if (code === SERVER_FAILED) return this.#endAll({ outcome: "failed", message: reason });
      // The first token may have expired on its way.
      if (code === TOKEN_REFUSED && this.#wasRefused) {
        return this.#endAll({ outcome: "refused", message: "The gateway has refused the token" });
      }
      if (code === TOKEN_REFUSED && login) {
        login.isChecked = this.#wasRefused = true;
        login.user ??= NOBODY;
      }
      this.#redial(code >= 4000 ? reason : why);
    };
    this.#heardAt = this.platform.now();
    this.#watch();
  }

  #watch(): void {
    const heardAt = this.#heardAt;
    const leftMs = heardAt + PING_AFTER_MS - this.platform.now();
    if (leftMs <= 0) this.#signal("ping");
    this.#cancelTimer = this.platform.schedule(leftMs > 0 ? leftMs : PONG_MS, () => {
      if (leftMs <= 0 && this.#heardAt === heardAt) this.#redial("The gateway has given no answer");
      else this.#watch();
    });
  }

  #read(text: string): ServerFrame {
    try {
      return valueOfTrustedText(text) as ServerFrame;
    } catch (error) {
      // A browser may lack Temporal. Only the exchange that has such a value fails.
      const { n } = JSON.parse(text.slice(1));
      this.#pacer?.add(() => this.#send({ op: "end", n }));
      return { n, error: { outcome: "failed", message: `Cannot read a value: ${error}`, isAnswer: true } };
    }
  }

  #receive(text: string, login: Login): void {
    const frame = this.#read(text);
    const { ready, ping, n = 0, error } = frame;
    this.#heardAt = this.platform.now();
    if (ready) {
      // A token that has waited for a socket may no longer be the page's.
      const hasWaited = !login.isChecked && this.trouble !== undefined;
      return this.logins.accepted(login, ready.user) && !hasWaited ? this.#resume(ready) : this.#renew();
    }
    if (ping) return this.#signal("pong");
    const open = this.#open.get(n);
    if (open === undefined) return;
    if (error === undefined) {
      open.failures = 0;
      return open.exchange.receive(frame, text);
    }
    open.exchange.interrupt(error);
    if (!error.isTransient) return this.#end(n, error);
    queueMicrotask(() => this.#options.onRetry(error));
    open.cancelRetry = this.platform.schedule(this.#pauseMs(open.failures++), () => this.#begin(n));
  }

  #resume(ready: Ready): void {
    this.#ready = ready;
    this.trouble = undefined;
    this.#pacer = new Pacer(this.platform, ready.framesPerSecond);
    this.#failures = 0;
    this.#wasRefused = false;
    this.#setStatus("connected");
    for (const n of [...this.#open.keys()]) this.#begin(n);
  }

  #begin(n: number): void {
    this.#pacer?.add(() => {
      const open = this.#open.get(n);
      if (open === undefined) return;
      const { exchange } = open;
      // A stream whose token was refused has shown nothing yet, so it may continue for whoever has signed in since.
      if (exchange.login.user === NOBODY && !exchange.isCall) exchange.login = this.logins.now();
      const [{ login }, { user, frameBytes }] = [exchange, this.#ready!];
      if (!login.isChecked) return this.#renew();
      if ((login.user ??= user) !== user) {
        const message = login.user === NOBODY
          ? "The gateway has refused the token, and the next may belong to another user"
          : "The token now belongs to another user";
        return this.#end(n, { outcome: "refused", message });
      }
      const text = JSON.stringify({ ...exchange.begin(), n });
      const bytes = new TextEncoder().encode(text).length;
      if (bytes <= frameBytes) {
        open.socket = this.#socket;
        return this.#send(text);
      }
      // The gateway would close the socket, and with it everything else.
      const failure = {
        outcome: "refused",
        message: `Cannot send ${bytes} bytes: the limit is ${frameBytes}`,
      } as const;
      exchange.interrupt(failure);
      this.#end(n, failure);
    });
  }

  /** Goes before all that waits, so that neither side takes a busy client for a lost connection. */
  #signal(op: "ping" | "pong"): void {
    this.#pacer?.add(() => this.#send({ op }), true);
  }

  #send(frame: ClientFrame | string): void {
    this.#pacer!.spend();
    this.#socket!.send(typeof frame === "string" ? frame : JSON.stringify(frame));
  }

  /** Takes another socket, because the token has changed. */
  #renew(): void {
    this.#hangUp();
    this.#dial();
  }

  #redial(message: string): void {
    this.#hangUp();
    const trouble = this.trouble = { outcome: "not-delivered", message } as const;
    queueMicrotask(() => this.#options.onRetry(trouble));
    this.#setStatus("connecting");
    this.#cancelTimer = this.platform.schedule(this.#pauseMs(this.#failures++), () => this.#dial());
  }

  #hangUp(): void {
    const socket = this.#socket;
    if (socket) {
      socket.onopen = socket.onmessage = socket.onclose = null;
      socket.close();
    }
    this.#pacer?.close();
    this.#socket = this.#ready = this.#pacer = undefined;
    this.#cancelTimer?.();
    for (const { exchange, cancelRetry } of this.#open.values()) {
      cancelRetry?.();
      exchange.interrupt();
    }
  }

  /** Ends all exchanges, including the calls that were waiting for them and start meanwhile. */
  #endAll(failure?: Failure): void {
    this.#hangUp();
    this.trouble = undefined;
    this.#wasRefused = false;
    this.#rest();
    for (const n of this.#open.keys()) this.#end(n, failure);
  }

  #rest(): void {
    this.logins.forget();
    this.#setStatus("disconnected");
  }

  #end(n: number, failure?: Failure): void {
    const { exchange } = this.#open.get(n)!;
    this.remove(n);
    exchange.end(failure);
  }

  /** Random, so that the clients of a node that has died do not all come back at once. */
  #pauseMs(failures: number): number {
    return this.platform.random() * Math.min(PAUSE_MIN_MS * 2 ** failures, PAUSE_MAX_MS);
  }

  #setStatus(status: ClientStatus): void {
    if (status !== this.#status) queueMicrotask(() => this.#options.onStatus(status));
    this.#status = status;
  }
}
