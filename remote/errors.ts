/**
 * The errors of the remote layer. Those about one message say what happened to it in `outcome`.
 * @module
 */

import { CinemaError, MessageError, type MessageErrorOptions } from "../mod.ts";
import { brand } from "../src/actor/spi.ts";

/**
 * Thrown when a client cannot connect to a server, or their handshake fails. No message was sent. `cause` is the
 * platform's error or a {@linkcode HandshakeError}.
 *
 * @example
 * ```ts
 * import { ConnectError, RemoteClient } from "@cinema/cinema/remote";
 * import { assertRejects } from "@std/assert";
 *
 * const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
 * const { port } = listener.addr;
 * listener.close();
 * await assertRejects(() => RemoteClient.connect({ hostname: "127.0.0.1", port }), ConnectError);
 * ```
 */
export class ConnectError extends CinemaError {
  static {
    brand(this, "ConnectError");
  }

  /** The name of the class. */
  override name = "ConnectError";
}

/**
 * Thrown when a server cannot listen: the address is invalid or in use, or other machines could reach it without
 * authentication. Nothing was bound. `cause` is the platform's error, if any.
 *
 * @example
 * ```ts
 * import { BindError, RemoteServer } from "@cinema/cinema/remote";
 * import { assertRejects } from "@std/assert";
 *
 * // Others could reach every actor without a key.
 * await assertRejects(() => RemoteServer.bind("0.0.0.0:0"), BindError);
 * ```
 */
export class BindError extends CinemaError {
  static {
    brand(this, "BindError");
  }

  /** The name of the class. */
  override name = "BindError";
}

/** Options for a {@linkcode ConnectionLostError}. */
export interface ConnectionLostErrorOptions extends MessageErrorOptions {
  /** Whether the message may have reached the other side. */
  readonly outcome: "not-delivered" | "unknown";
}

/**
 * Thrown when the connection is lost or closed while a message is pending. With the outcome `"not-delivered"` the
 * message never left this process; with `"unknown"` it may have been handled. Messages are never resent automatically.
 *
 * @example
 * ```ts
 * import { ask, MethodActor } from "@cinema/cinema";
 * import { ConnectionLostError, protocol, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const GreeterProtocol = protocol(Greeter, ["greet"]);
 * await using server = await RemoteServer.bind("127.0.0.1:0");
 * const client = await RemoteClient.connect(server.address);
 * const greeter = client.remoteAddr("greeter", GreeterProtocol);
 * await client.close();
 * const send = () => ask(greeter).greet();
 * const { outcome } = await assertRejects(send, ConnectionLostError);
 * assertEquals(outcome, "not-delivered");
 * ```
 */
export class ConnectionLostError extends MessageError {
  static {
    brand(this, "ConnectionLostError");
  }

  /** The name of the class. */
  override name = "ConnectionLostError";
  /** What happened to the message. */
  readonly outcome: "not-delivered" | "unknown";

  /** Called by the runtime. */
  constructor(message: string, options: ConnectionLostErrorOptions) {
    super(message, options);
    this.outcome = options.outcome;
  }
}

/**
 * Thrown when the server has no actor of this name, or the actor's protocol lacks the message type. No handler has seen
 * the message.
 *
 * @example
 * ```ts
 * import { ask, MethodActor } from "@cinema/cinema";
 * import { NoRouteError, protocol, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
 * import { assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const GreeterProtocol = protocol(Greeter, ["greet"]);
 * await using server = await RemoteServer.bind("127.0.0.1:0");
 * const client = await RemoteClient.connect(server.address);
 * const greeter = client.remoteAddr("greeter", GreeterProtocol);
 * await assertRejects(() => ask(greeter).greet(), NoRouteError);
 * await client.close();
 * ```
 */
export class NoRouteError extends MessageError {
  static {
    brand(this, "NoRouteError");
  }

  /** The name of the class. */
  override name = "NoRouteError";
  /** What happened to the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * Thrown when a message was handled, but the reply was too large, or the server could not encode it, or the client
 * could not decode it.
 *
 * @example
 * ```ts
 * import { ask, MethodActor } from "@cinema/cinema";
 * import { MessageRouter, protocol, RemoteClient, RemoteServer, ReplyLostError } from "@cinema/cinema/remote";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const GreeterProtocol = protocol(Greeter, ["greet"]);
 * const router = new MessageRouter().defaultRoute(() => new TextEncoder().encode("no JSON"));
 * await using server = await RemoteServer.bind("127.0.0.1:0", router);
 * await using client = await RemoteClient.connect(server.address);
 * const greeter = client.remoteAddr("greeter", GreeterProtocol);
 * const error = await assertRejects(() => ask(greeter).greet(), ReplyLostError);
 * assertEquals(error.outcome, "handled");
 * ```
 */
export class ReplyLostError extends MessageError {
  static {
    brand(this, "ReplyLostError");
  }

  /** The name of the class. */
  override name = "ReplyLostError";
  /** What happened to the message. */
  readonly outcome: "handled" = "handled";
}

/**
 * An error thrown in another process, found as the `cause` of an {@linkcode ActorFailedError}. It carries the original
 * error's name and message, but not its stack.
 *
 * The message includes the messages of all the error's causes, up to 4,096 characters.
 *
 * @example
 * ```ts
 * import { ActorFailedError, ask, MethodActor } from "@cinema/cinema";
 * import { MessageRouter, protocol, RemoteClient, RemoteFailure, RemoteServer } from "@cinema/cinema/remote";
 * import { assert, assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const GreeterProtocol = protocol(Greeter, ["greet"]);
 * const router = new MessageRouter().defaultRoute(() => {
 *   throw new TypeError("Nobody is at home");
 * });
 * await using server = await RemoteServer.bind("127.0.0.1:0", router);
 * await using client = await RemoteClient.connect(server.address);
 * const greeter = client.remoteAddr("greeter", GreeterProtocol);
 * const { cause } = await assertRejects(() => ask(greeter).greet(), ActorFailedError);
 * assert(cause instanceof RemoteFailure && cause.remoteName === "TypeError");
 * ```
 */
export class RemoteFailure extends CinemaError {
  static {
    brand(this, "RemoteFailure");
  }

  /** The name of the class. */
  override name = "RemoteFailure";
  /** The class name of the original error. */
  readonly remoteName: string;

  /** Called by the runtime. */
  constructor(message: string, remoteName: string) {
    super(message);
    this.remoteName = remoteName;
  }
}

/**
 * Why a handshake failed:
 *
 * - `"version"`: the two sides have no version of the protocol in common;
 * - `"key"`: they share no secret, only one side has a secret, or one side's proof was invalid;
 * - `"epoch"`: the server already has the same or a newer session of this client;
 * - `"connections"`: the server has reached its connection limit;
 * - `"closing"`: the server is closing;
 * - `"closed"`: the peer disconnected during the handshake without giving a reason;
 * - `"malformed"`: the peer sent invalid data, and may be using another protocol.
 */
export type HandshakeErrorCode = "version" | "key" | "epoch" | "connections" | "closing" | "closed" | "malformed";

/**
 * The error of a failed handshake between two processes. This is the `cause` of a {@linkcode ConnectError}, and the
 * `error` of a server's `refused` event. No message was sent or received.
 *
 * @example
 * ```ts
 * import { ConnectError, HandshakeError, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
 * import { assert, assertRejects } from "@std/assert";
 *
 * const key = crypto.getRandomValues(new Uint8Array(32));
 * await using server = await RemoteServer.bind("127.0.0.1:0", { key });
 * const { cause } = await assertRejects(() => RemoteClient.connect(server.address), ConnectError);
 * assert(cause instanceof HandshakeError && cause.code === "key");
 * ```
 */
export class HandshakeError extends CinemaError {
  static {
    brand(this, "HandshakeError");
  }

  /** The name of the class. */
  override name = "HandshakeError";
  /** The reason why the handshake failed. */
  readonly code: HandshakeErrorCode;

  /** Creates the error from a code and a human-readable message. */
  constructor(code: HandshakeErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
