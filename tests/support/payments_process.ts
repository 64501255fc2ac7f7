// Makes payments until it is killed, and writes the number of each one that was answered. See `payments.ts`.

import { ActorSystem, setLogger } from "@cinema/cinema";
import { Entities, SqliteStore } from "@cinema/cinema/durable";
import {
  AT_A_TIME,
  type Book,
  booksAfter,
  Kept,
  KeptAccount,
  kindOf,
  paymentOf,
  Plain,
  PlainAccount,
  type Shift,
} from "./payments.ts";

const { path, durability, again, next }: Shift = JSON.parse(Deno.args[0]!);
const encoder = new TextEncoder();
// Writes synchronously, so that a kill cannot lose an acknowledgement in a buffer.
const say = (text: string | number) => void Deno.stdout.writeSync(encoder.encode(`${text}\n`));

// Kills in quick succession can make innocent tells suspects. Any other record fails the test.
setLogger(({ code, message }) => code === "crash-suspect" || console.error(message));

// The last process works off the backlog of all kills, which takes seconds on a busy machine, so its asks have no
// deadline. If one never gets its reply, the watchdog of `runKillable` fails the test.
await using system = new ActorSystem(next === undefined ? { askTimeout: Infinity } : {});
await using store = await SqliteStore.open(path, { durability });
await using entities = await Entities.open(system, { store });
entities.host(Plain, () => new PlainAccount());
entities.host(Kept, () => new KeptAccount());

async function pay(id: number): Promise<void> {
  const reply = await entities.at(kindOf(id), paymentOf(id).from, { idempotencyKey: `${id}` }).send({
    type: "pay",
    id,
  });
  say(reply === id ? id : `Payment ${id} was answered with ${reply}`);
}

/** Reads all accounts when every payment has arrived. */
async function read(): Promise<Record<string, Book>> {
  for (;;) {
    const books: Record<string, Book> = {};
    for (const name of Object.keys(booksAfter(0))) {
      const [kind, key] = name.split("/");
      books[name] = await entities.at(kind === "plain" ? Plain : Kept, key!).send({ type: "read" });
    }
    const all = Object.values(books);
    if (all.reduce((open, { paid, received }) => open + paid - received, 0) === 0) return books;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

/** Runs backups, exports and compactions continuously, so that kills interrupt them too. */
async function maintain(): Promise<never> {
  for (;;) {
    const copy = `${path}-copy`;
    await Deno.remove(copy).catch(isNotThere);
    await store.backup(copy);
    await store.export().pipeTo(new WritableStream());
    await store.compact({ onlyDeleted: false });
  }
}

function isNotThere(): void {}

if (next === undefined) {
  await Promise.all(again.map(pay));
  say(JSON.stringify(await read()));
} else {
  const ids = (function* () {
    yield* again;
    for (let id = next;; id++) yield id;
  })();
  const clients = Array.from({ length: AT_A_TIME }, async () => {
    for (const id of ids) await pay(id);
  });
  await Promise.all([maintain(), ...clients]);
}
