/**
 * The messages of the chat's actors.
 *
 * This example mirrors the chat of Cinema for Rust, where each message is a type, so its classes extend `Actor`. A
 * `MethodActor` would need no such declarations.
 * @module
 */

import type { Addr, Message } from "@cinema/cinema";

/** To a connection: shows a line to its client. */
export interface Print extends Message {
  type: "print";
  text: string;
}

/** To a session: the client typed a line. */
export interface Line extends Message {
  type: "line";
  text: string;
}

/** To a session: the client's input has ended. */
export interface HangUp extends Message {
  type: "hangUp";
}

/** To the room: a client joins under a name. The reply lists the members; a `Rejection` says what is wrong. */
export interface Join extends Message<readonly string[]> {
  type: "join";
  name: string;
  connection: Addr<Print>;
}

/** To the room: a member speaks. */
export interface Say extends Message {
  type: "say";
  text: string;
  connection: Addr<Print>;
}

/** To the room: lists the members. */
export interface Who extends Message<readonly string[]> {
  type: "who";
}

/** To the room: asks for a client's name, which is `undefined` until it has joined. */
export interface NameOf extends Message<string | undefined> {
  type: "nameOf";
  connection: Addr<Print>;
}

/** The messages of a session. */
export type SessionMessage = Line | HangUp;

/** The messages of the room. */
export type RoomMessage = Join | Say | Who | NameOf;
