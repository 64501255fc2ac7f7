import { CinemaRsClientSession } from "../../remote/compat/client_session.ts";
import { type ClientEffects, ClientSession, type ClientSessionOptions } from "../../remote/wire/client_session.ts";
import { Budget } from "../../remote/wire/receive_window.ts";
import { type Inbound, ServerSession, type ServerSessionOptions } from "../../remote/wire/server_session.ts";
import type { WireEnvelope } from "../../remote/wire/envelope.ts";
import { FrameWriter, wireRoute } from "../../remote/wire/frame_writer.ts";
import { envelopeOf, readFrames } from "./frames.ts";

/** A fixture for `ClientSession`, which identifies messages by strings and logs the session's effects. */
export class ClientStage {
  readonly writer: FrameWriter = new FrameWriter();
  readonly log: string[] = [];
  readonly session: ClientSession<string, string>;
  /** Called when a target has flow-control capacity again. */
  onRoom: (target: string) => void = () => {};

  constructor(options: Partial<ClientSessionOptions> = {}, isCinemaRs = false) {
    const log = (text: string) => void this.log.push(text);
    const effects: ClientEffects<string, string> = {
      wantFlush: () => {},
      answered: (ask, { fault, text, payload }) =>
        log(`${ask} = ${fault?.code ?? text ?? new TextDecoder().decode(payload)}`),
      refused: (tell, target, { code }) => log(`${tell} for ${target}: ${code}`),
      fewerOpen: () => {},
      roomFor: (target) => this.onRoom(target),
      roomForKeys: () => {},
      forgot: (target) => log(`forgot ${target}`),
      room: () => this.onRoom("all"),
      goodbye: () => log("goodbye"),
      stray: ({ correlationId, fault }) => log(`stray ${correlationId}${fault === undefined ? "" : ` ${fault.code}`}`),
    };
    const all = {
      frameBytesMax: 16_777_216,
      windowMessages: 32,
      windowBytes: 262_144,
      asksMax: 100,
      sendBytesMax: 1_000_000,
      ...options,
    };
    this.session = isCinemaRs
      ? new CinemaRsClientSession(this.writer, effects, all, "me")
      : new ClientSession(this.writer, effects, all);
  }

  /** Sends an ask, and returns its correlation id. */
  ask(text: string, target = "a"): number {
    const { session } = this;
    return session.ask(session.windowOf(target), wireRoute("Ask", target), new TextEncoder().encode(text), 0, text);
  }

  tell(text: string, target = "a"): void {
    const { session } = this;
    session.tell(session.windowOf(target), wireRoute("Tell", target), new TextEncoder().encode(text), text);
  }

  /** Removes and returns the frames that the session has written. */
  flush(): WireEnvelope[] {
    const frames = readFrames([this.writer.take()]);
    this.session.flushed();
    return frames;
  }

  /** Feeds the session one frame for each envelope. */
  receive(...envelopes: readonly Partial<WireEnvelope>[]): void {
    for (const envelope of envelopes) this.session.receive(envelopeOf(envelope));
  }

  /** What was logged since the last time. */
  take(): string[] {
    return this.log.splice(0);
  }

  /** Simulates a lost connection, and returns the outcome of each pending message. */
  lose(): string[] {
    const lost: string[] = [];
    this.session.lost(
      (ask, outcome) => lost.push(`${ask} ${outcome}`),
      (tell, target, outcome) => lost.push(`${tell} for ${target} ${outcome}`),
    );
    return lost;
  }
}

/** A fixture for `ServerSession`, which records the delivered messages. */
export class ServerStage {
  readonly writer: FrameWriter = new FrameWriter();
  readonly inbound: Inbound[] = [];
  readonly session: ServerSession;

  constructor(options: Partial<ServerSessionOptions> = {}) {
    this.session = new ServerSession(
      this.writer,
      {
        wantFlush: () => {},
        deliver: (message) => void this.inbound.push(message),
        wantGrants: () => {},
        refused: () => {},
      },
      new Budget(1_000_000),
      {
        messages: 32,
        messagesMax: 1_024,
        bytes: 262_144,
        asksMax: 100,
        frameBytesMax: 100_000,
        isOffered: () => true,
        ...options,
      },
    );
  }

  /** Feeds the session one frame for each envelope. */
  receive(...envelopes: readonly Partial<WireEnvelope>[]): void {
    for (const envelope of envelopes) this.session.receive(envelopeOf(envelope));
  }

  /** Removes and returns the frames that the session has written. */
  flush(): WireEnvelope[] {
    return readFrames([this.writer.take()]);
  }
}
