/**
 * Tracks which actor is sending, so that a wait can be attributed to it.
 *
 * In the synchronous part of a handler that is the actor whose turn it is. After an `await` only an async context can
 * tell, so actors with async handlers run in one that names them. The contexts are those of `AsyncLocalStorage`, which
 * Deno, Node.js and Bun have. Where there is none, an actor is known after an `await` only by the `ctx.signal` that it
 * passes on.
 *
 * Loading `AsyncLocalStorage` takes some 20 ms. That is done when an actor first sends something from an async handler,
 * so a program whose actors only answer never pays for it.
 * @module
 */

import type { Cell } from "./cell.ts";
import type { AnyActor } from "./dispatch.ts";

/** As much of an `AsyncLocalStorage` as is used here. */
interface Contexts {
  run<T>(cell: Cell, callback: (loop: T, cell: Cell) => void, loop: T, same: Cell): void;
  enterWith(cell: Cell | undefined): void;
  getStore(): Cell | undefined;
}

/** For platforms that have none. */
const NO_CONTEXTS: Contexts = {
  run: (cell, callback, loop) => callback(loop, cell),
  enterWith: () => {},
  getStore: () => undefined,
};

/**
 * The handler on the stack, and whether it has entered an async context midway. Every message writes this, and V8
 * reaches the fields of a constant faster than the variables of a module.
 */
const running: { cell: Cell | undefined; hasEntered: boolean } = { cell: undefined, hasEntered: false };

/** The cell whose handler is on the stack; undefined after the handler's first `await`. */
export function runningCell(): Cell | undefined {
  return running.cell;
}

/** Says whose handler is on the stack. */
export function setRunning(cell: Cell | undefined): void {
  running.cell = cell;
  if (cell === undefined && running.hasEntered) leaveContext();
}

/** The handler that loaded the contexts has returned. The rest of this microtask must not run in its context. */
function leaveContext(): void {
  running.hasEntered = false;
  contexts!.enterWith(undefined);
}

// Stored on the signal, because every ask with a signal reads it, and a `WeakMap` would be a tenth of the ask's cost.
const OWNER: unique symbol = Symbol("owner");

/** Marks a signal as the `ctx.signal` of `cell`. */
export function setOwner(signal: AbortSignal & { [OWNER]?: Cell }, cell: Cell): void {
  signal[OWNER] = cell;
}

/** The actor that owns a `ctx.signal`. This identifies a sender even after its handler's first `await`. */
export function ownerOf(signal: AbortSignal & { [OWNER]?: Cell } | undefined): Cell | undefined {
  return signal?.[OWNER];
}

let contexts: Contexts | undefined;

/** Call before each send. The first send from an async handler loads `AsyncLocalStorage`. */
export function trackSender(): void {
  if (contexts !== undefined) return;
  const sender = runningCell();
  if (sender === undefined || !sender.loop.isAsync) return;
  contexts = loadContexts();
  // The running handler was started without a context.
  contexts.enterWith(sender);
  running.hasEntered = true;
}

/** The actor that sends now, as far as that is known; `signal` is the one that it sends with. */
export function currentSender(signal?: AbortSignal): Cell | undefined {
  return runningCell() ?? contexts?.getStore() ?? ownerOf(signal);
}

/** Whether async contexts have been loaded. */
export function hasContexts(): boolean {
  return contexts !== undefined;
}

/** Calls `callback`, which runs the actor of `cell`, so that {@linkcode currentSender} knows it. */
export function runAs<T>(cell: Cell, callback: (loop: T, cell: Cell) => void, loop: T): void {
  if (contexts === undefined || !cell.loop.isAsync || contexts.getStore() === cell) callback(loop, cell);
  else contexts.run(cell, callback, loop, cell);
}

function loadContexts(): Contexts {
  const { process } = globalThis as unknown as {
    process?: { getBuiltinModule?(name: string): { AsyncLocalStorage: new () => Contexts } | undefined };
  };
  const module = process?.getBuiltinModule?.("node:async_hooks");
  return module === undefined ? NO_CONTEXTS : new module.AsyncLocalStorage();
}

const AsyncFunction = (async () => {}).constructor;

/** Whether a class of actors has async handlers. One instance that has them marks the whole class. */
export interface AsyncNote {
  /** Whether any handler, hook or field is an async function, or has returned a promise. */
  isAsync: boolean;
}

/** By the prototype of the actor. */
const notes = new WeakMap<object, AsyncNote>();

// Many actors of one class are often made in a row.
let lastPrototype: object | undefined;
let lastNote!: AsyncNote;

/** What is known of the class of an actor. */
export function asyncNoteOf(actor: AnyActor): AsyncNote {
  const prototype = Object.getPrototypeOf(actor) as object;
  if (prototype === lastPrototype) return lastNote;
  let note = notes.get(prototype);
  if (note === undefined) notes.set(prototype, note = { isAsync: hasAsyncMember(actor) });
  lastPrototype = prototype;
  return lastNote = note;
}

function hasAsyncMember(actor: AnyActor): boolean {
  for (let part: object | null = actor; part !== null; part = Object.getPrototypeOf(part)) {
    // Reads descriptors instead of values, to avoid running the user's getters.
    const members = Object.values(Object.getOwnPropertyDescriptors(part));
    if (members.some(({ value }) => value instanceof AsyncFunction)) return true;
  }
  return false;
}
