/**
 * Saves documents of 200 KB, reads them all, and prints how many had to be loaded again. The arguments are the
 * store, the number of documents and their `idleTimeout`.
 *
 * @module
 */

import { ask } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity } from "../../../../src/durable/mod.ts";

class Document extends DurableMethodActor<{ text: string }> {
  #isReloaded = true;

  save({ text }: { text: string }): void {
    this.state.text = text;
    this.#isReloaded = false;
  }
  isReloaded(): boolean {
    return this.#isReloaded;
  }
}
const Documents = entity<Document>("document");
const PATIENT = { timeout: 300_000 };

const [store, count, idleTimeout] = Deno.args;
await using entities = await Entities.open(store!);
entities.host(Documents, () => new Document({ text: "" }), { idleTimeout: Number(idleTimeout) });
const documents = Array.from({ length: Number(count) }, (_, n) => ask(entities.at(Documents, `${n}`)));
for (const document of documents) await document.save({ text: "word ".repeat(40_000) }, PATIENT);
let reloads = 0;
for (const document of documents) if (await document.isReloaded({}, PATIENT)) reloads++;
console.log(`${reloads}`);
