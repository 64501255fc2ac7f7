/**
 * One of the stores, with its own entities, gateway and observer. It shares nothing with the others but the process.
 *
 * @module
 */

import { delay } from "@std/async";
import type { Entities } from "@cinema/cinema/durable";
import { type Observer, observer } from "@cinema/cinema/observer";
import type { Gateway } from "@cinema/cinema/web";
import { openApi } from "./api.ts";
import { openAs } from "./named_store.ts";
import { hostPayments } from "./payments.ts";

const RETRY_MS = 2_000;

/** How long closing waits for a store that is still opening, whose database may be silent. */
const OPENING_MS = 5_000;

/** How long closing waits for calls, and then for steps. */
const GRACE = { timeout: 2_000 };

/** Events that need no attention, or that repeat for each shard what `"store-silent"` says once. */
const ROUTINE: ReadonlySet<string> = new Set([
  "committed",
  "not-stored",
  "shard-taken",
  "shard-given-up",
  "shard-lost",
]);

/** Options of {@linkcode TenantStore}. */
export interface TenantStoreOptions {
  readonly url: string;
  readonly observerToken: string | undefined;
  readonly entitiesOf: (tenant: string) => Entities;
}

/** A store that opens in the background, so that a database that is down keeps no other from serving. */
export class TenantStore {
  /** Undefined until the store is open. */
  parts: { readonly entities: Entities; readonly api: Gateway<unknown>; readonly page: Observer } | undefined;
  readonly #name: string;
  readonly #opening: Promise<void>;
  #isClosing = false;

  constructor(name: string, options: TenantStoreOptions) {
    this.#name = name;
    this.#opening = this.#open(options);
  }

  /** Ends the streams and answers the calls of its clients, and then hands its shards over. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.race([this.#opening, delay(OPENING_MS, { persistent: false })]);
    this.parts?.page[Symbol.dispose]();
    await this.parts?.api.close(GRACE);
    await this.parts?.entities.close(GRACE);
  }

  async #open({ url, observerToken: token, entitiesOf }: TenantStoreOptions): Promise<void> {
    let entities: Entities | undefined;
    while (entities === undefined) {
      if (this.#isClosing) return;
      try {
        entities = await openAs(this.#name, url);
      } catch (error) {
        if (error instanceof TypeError) throw error; // the URL is wrong, so no later attempt can succeed
        this.#log("open-failed", error);
        await delay(RETRY_MS);
      }
    }
    // The process has one log for all stores. Their events tell them apart.
    entities.events.pipeTo(new WritableStream({ write: (event) => this.#report(event) })).catch(console.error);
    hostPayments(entities, entitiesOf);
    const page = observer(entities.system, {
      name: this.#name,
      cluster: entities.node,
      token,
      data: token !== undefined,
    });
    this.parts = { entities, api: openApi(this.#name, entities), page };
    this.#log("open");
  }

  #report({ kind, error, ...fields }: { readonly kind: string; readonly error?: unknown }): void {
    if (!ROUTINE.has(kind)) this.#log(kind, error, fields);
  }

  #log(kind: string, error?: unknown, fields: object = {}): void {
    console.log(JSON.stringify({ store: this.#name, kind, ...fields, error: error?.toString() }));
  }
}
