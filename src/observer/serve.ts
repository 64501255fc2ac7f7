/**
 * The observer with a server of its own, on loopback. It uses `node:http`, which all three runtimes have.
 * @module
 */

// deno-lint-ignore-file no-process-global -- An import would load it for every user of the handler, too.

import { ActorSystem } from "../../mod.ts";
import { type Entities, internalsOf } from "../entities/spi.ts";
import { ignore, Inspection, randomUuid, refuseUnknown, systemClock, textOf, waitAtMost } from "../actor/spi.ts";
import { type NodeRequest, requestOf, writeResponse } from "../../src/web/node.ts";
import { LAST_RESPONSES_MS } from "./limits.ts";
import { isLoopbackName } from "./loopback.ts";
import { KNOWN_OPTIONS, type Observer, observer, type ObserverOptions } from "./observer.ts";
import { text } from "./responses.ts";

const HOST = "127.0.0.1";

/** Options for {@linkcode serveObserver}. */
export interface ServeObserverOptions extends ObserverOptions {
  /**
   * The port on 127.0.0.1. Set it and `token` for a URL that stays the same across restarts.
   *
   * @default {a free port}
   */
  readonly port?: number | undefined;
}

/** An observer that is listening. Dispose of it to close it early. */
export interface ServedObserver extends AsyncDisposable {
  /** The URL of the page, with the token. `cinema --service` takes it too. */
  readonly url: string;
}

/**
 * Serves the {@linkcode observer} dashboard on 127.0.0.1, and prints its URL to standard error, not to the logger. It
 * closes with the entities or the system, and keeps the process alive until then.
 *
 * Its defaults differ from those of `observer`: `token` is random, `data` and `control` are on, and `cluster` is
 * `entities.node`. A token that you pass is not printed.
 *
 * @param observed The `Entities` or the `ActorSystem` to show.
 * @param options The port, and the options of {@linkcode observer}.
 * @returns A handle with the page's URL, once the server is listening.
 * @throws {Error} If the port is in use, or an option is invalid.
 *
 * @example
 * ```ts
 * import { Entities } from "@cinema/cinema/durable";
 * import { serveObserver } from "@cinema/cinema/observer";
 *
 * await using entities = await Entities.open();
 * await serveObserver(entities); // Observer: http://127.0.0.1:41234/?token=...
 * ```
 */
export async function serveObserver(
  observed: Entities | ActorSystem,
  options: ServeObserverOptions = {},
): Promise<ServedObserver> {
  refuseUnknown({ ...KNOWN_OPTIONS, call: "serveObserver()", names: [...KNOWN_OPTIONS.names, "port"] }, options);
  const { system, node, onClose } = subjectOf(observed);
  const { port = 0, token = randomUuid(), cluster = node, control = true, data = true, ...rest } = options;
  const page = observer(system, { ...rest, token, cluster, control, data });
  const server = await listen(page, port).catch((cause) => {
    page[Symbol.dispose]();
    throw new Error(`Cannot serve the observer on ${HOST}:${port}: ${textOf(cause)}`, { cause });
  });
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => closing ??= server.close();
  const listening = onClose(close);
  const url = `${server.url}?${new URLSearchParams({ token })}`;
  if (closing === undefined) process.stderr.write(`Observer: ${options.token === undefined ? url : server.url}\n`);
  return {
    url,
    [Symbol.asyncDispose](): Promise<void> {
      listening[Symbol.dispose]();
      return close();
    },
  };
}

/** What is observed. */
interface Subject {
  readonly system: ActorSystem;
  readonly node?: ObserverOptions["cluster"];
  readonly onClose: (closed: () => void) => Disposable;
}

function subjectOf(observed: Entities | ActorSystem): Subject {
  if (observed instanceof ActorSystem) {
    const heard = ignore("Only the end matters");
    return { system: observed, onClose: (closed) => new Inspection(observed).listenForTroubles({ heard, closed }) };
  }
  const internals = internalsOf(observed);
  if (internals !== undefined) return { system: observed.system, node: observed.node, onClose: internals.onClose };
  const remedy = 'pass an ActorSystem, or the result of await Entities.open() of "@cinema/cinema/durable"';
  throw new TypeError(`Cannot serve the observer: ${remedy}`);
}

async function listen(page: Observer, port: number): Promise<{ readonly url: string; close(): Promise<void> }> {
  const responses: Set<Promise<void>> = new Set();
  const server = process.getBuiltinModule("node:http").createServer((incoming, outgoing) => {
    const sent = new Promise<void>((resolve) => outgoing.on("close", resolve));
    responses.add(sent);
    sent.then(() => responses.delete(sent));
    answer(page, incoming).then((response) => writeResponse(response, outgoing)).catch(() => outgoing.destroy());
  });
  await new Promise<void>((resolve, reject) => server.on("error", reject).listen({ port, host: HOST }, resolve));
  return {
    url: `http://${HOST}:${(server.address() as { readonly port: number }).port}/`,
    async close(): Promise<void> {
      page[Symbol.dispose]();
      const closed = new Promise((resolve) => server.close(resolve));
      await waitAtMost(systemClock, LAST_RESPONSES_MS, Promise.all(responses));
      server.closeAllConnections();
      await closed;
    },
  };
}

async function answer(page: Observer, incoming: NodeRequest): Promise<Response> {
  const request = requestOf(incoming);
  // Another site's name may resolve to this machine (DNS rebinding).
  if (isLoopbackName(new URL(request.url).hostname)) return await page(request);
  return text(403, "Refused: the Host must be localhost or a loopback address");
}
