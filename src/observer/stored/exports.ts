/**
 * The route that streams the `export()` of a store. A complete export ends with the line `{"end":true,...}`. If it
 * fails halfway, the response is aborted.
 * @module
 */

import type { DurableStores, DurableView } from "../../entities/spi.ts";
import { type Clock, ignore } from "../../actor/spi.ts";
import { EXPORT_STALL_MS } from "../limits.ts";
import { answer } from "../responses.ts";
import type { Inventory } from "./inventory.ts";
import type { Disclosure } from "./disclosure.ts";
import { RequestFields, RouteError } from "./query.ts";

/** The last segment of the route's path. */
export const EXPORT_ROUTE = "export.jsonl";

const HEADERS = {
  "content-type": "application/x-ndjson; charset=utf-8",
  "content-disposition": `attachment; filename="${EXPORT_ROUTE}"`,
  "x-accel-buffering": "no",
};

/** Options of {@linkcode Exports}. */
export interface ExportsOptions {
  readonly inventory: Inventory;
  readonly stores: DurableStores;
  readonly disclosure: Disclosure;
  readonly admin: boolean;
  readonly clock: Clock;
}

interface Exportable {
  export(): ReadableStream<Uint8Array>;
}

/** Serves one export at a time, because each holds a connection and a transaction of the store. */
export class Exports implements Disposable {
  readonly #options: ExportsOptions;
  #running: AbortController | undefined;

  constructor(options: ExportsOptions) {
    this.#options = options;
  }

  /** Responds once the store has produced the first bytes, so that an export that cannot start has an error status. */
  async answer({ method }: Request, values: URLSearchParams): Promise<Response> {
    const { admin, disclosure } = this.#options;
    if (!admin) throw new RouteError(403, "Exports are not allowed: pass admin: true to observer()");
    if (!disclosure.isComplete) {
      const option = disclosure.isOn ? "the option hide" : "data: false";
      throw new RouteError(403, `An export contains all stored data, so an observer with ${option} does not allow it`);
    }
    const view = await this.#viewOf(new RequestFields(values, ["kind"]).text("kind"));
    const store = view.source as Partial<Exportable> | undefined;
    if (store?.export === undefined) {
      throw new RouteError(409, `Cannot export ${view.store}: only SQLite and PostgreSQL stores can be exported`);
    }
    if (method === "HEAD") return answer(200, null, HEADERS);
    if (this.#running !== undefined) {
      throw new RouteError(409, "Another export is running: try again when it has ended");
    }
    const body = await this.#relay(store.export().getReader());
    view.report({ kind: "repaired", action: "export", entity: "", key: "", details: {} });
    return answer(200, body, HEADERS);
  }

  /** Aborts the running export, for which the HTTP server would wait. */
  [Symbol.dispose](): void {
    this.#running?.abort(new Error("The export was aborted because the observer was disposed of"));
  }

  async #viewOf(kind: string | undefined): Promise<DurableView> {
    const { inventory, stores: { views } } = this.#options;
    if (kind !== undefined) return (await inventory.kind(kind)).view;
    if (views.length === 1) return views[0]!;
    if (views.length === 0) throw new RouteError(404, "Cannot export: this system has no open store");
    throw new RouteError(400, `This system has ${views.length} stores: add ?kind=... to export the one with that kind`);
  }

  async #relay(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<ReadableStream<Uint8Array>> {
    const running = this.#running = new AbortController();
    const { signal } = running;
    let stall: { cancel(): void } | undefined;
    const awaitClient = () => {
      stall = this.#options.clock.schedule(EXPORT_STALL_MS, () => {
        running.abort(new Error(`The export was aborted because its client read nothing for ${EXPORT_STALL_MS} ms`));
      });
    };
    const read = async () => {
      stall?.cancel();
      const next = await reader.read().catch((error) => running.abort(error));
      signal.throwIfAborted();
      awaitClient();
      return next!;
    };
    signal.addEventListener("abort", () => {
      this.#running = undefined;
      stall?.cancel();
      reader.cancel().catch(ignore("The client is told why the export has ended"));
    });
    const first = await read();
    return new ReadableStream<Uint8Array>({
      start(controller) {
        // This does nothing to a stream that has been closed or cancelled.
        signal.addEventListener("abort", () => controller.error(signal.reason));
        controller.enqueue(first.value!);
      },
      async pull(controller) {
        const { done, value } = await read();
        if (!done) return controller.enqueue(value);
        controller.close();
        running.abort();
      },
      cancel: () => running.abort(),
    });
  }
}
