// The two recipes of `transactions_on_sqlite.md`, as the page has them, in a process that is killed again and again.

import { assert, assertEquals } from "@std/assert";
import { snippetsOf } from "../../../../.tools/gate/snippets.ts";
import { assertLogsOnly } from "../../../support/killable.ts";
import { isLong } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { Program } from "../../../support/program.ts";

needs("read", "write", "run");

const PAGE = "examples/guide/sql/transactions_on_sqlite.md";

/** Where the process kills itself: after a commit of one file, before the other knows of it. Or the test does. */
const MOMENTS = ["placed", "forwarded", "booked", "undone", "any"];

/**
 * Places orders, of which every fourth is rolled back. Each is booked, and every third undone. The relay is made to
 * tell as well as start, because a second start of a key would have no effect.
 */
const PROGRAM = `
import { DatabaseSync } from "node:sqlite";
import { Rejection } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { ask, createTables, drain, Orders, Relay, Relays, Tallies, Tally } from "./outbox.ts";
import { once } from "./once.ts";

const [folder, moment] = Deno.args;
let passed = 0;
function pass(point) {
  if (point !== moment || ++passed < 3) return;
  console.log("dying");
  Deno.kill(Deno.pid, "SIGKILL");
}
const db = new DatabaseSync(folder + "/shop.db");
createTables(db);
db.exec("create table if not exists ledger(id integer primary key, key text, cents integer)");
const insert = db.prepare("insert into ledger(key, cents) values (?, ?)");
const book = (key, cents) => Number(insert.run(key, cents).lastInsertRowid);
const entities = await Entities.open(folder + "/cinema.db");
entities.host(Relays, () => new Relay({ last: 0 }));
entities.host(Tallies, () => new Tally({ count: 0 }));
entities.host(Orders, async (cents, { key, step }) => {
  const after = (point, result) => (pass(point), result);
  const id = await step("book", (ctx) => after("booked", once(db, ctx, () => book(key, cents))), {
    undo: (_, ctx) => after("undone", once(db, ctx, () => book(key, -cents))),
  });
  if (cents % 3 === 0) throw new Rejection("No");
  return id;
}, { strict: true });

// Rows that can never start a workflow must not block the later ones.
if (moment !== "count") db.exec("insert into outbox(key, cents) values (null, 1), (hex(zeroblob(600)), 1), (x'00', 1)");

const watched = { prepare: (sql) => (sql.startsWith("delete") && pass("forwarded"), db.prepare(sql)) };
for (let n = 1; moment !== "count"; n++) {
  db.exec("begin; insert into orders values ('" + crypto.randomUUID() + "', " + n + ")");
  db.exec(n % 4 === 0 ? "rollback" : "commit");
  pass("placed");
  await drain(watched, entities);
  if (moment === "any" && n === 10) console.log("dying");
}

await drain(db, entities);
const orders = db.prepare("select key, cents from orders").all();
const wrong = [];
for (const { key, cents } of orders) {
  const result = await entities.at(Orders, key).result().catch(({ message }) => message);
  const rows = db.prepare("select id, cents from ledger where key = ? order by id").all(key);
  const expected = cents % 3 === 0 ? ["No", cents, -cents] : [rows[0]?.id, cents];
  if ([result, ...rows.map((row) => row.cents)].join() !== expected.join()) wrong.push({ result, rows });
}
let told;
while ((told = await ask(entities.at(Tallies, "all")).add({ n: 0 })) < orders.length);
const refused = orders.filter(({ cents }) => cents % 3 === 0).map(({ key }) => key);
console.log(JSON.stringify({ orders: orders.length, refused, workflows: await entities.count(Orders), told, wrong }));
Deno.exit();
`;

const TALLIES = `
class Tally extends DurableMethodActor { add({ n }) { return this.state.count += n; } }
const Tallies = entity("tally");
export { ask, createTables, drain, Orders, Relay, Relays, Tallies, Tally };`;

Deno.test("the SQLite recipes start, tell and book each committed order once through kills", async () => {
  const text = await Deno.readTextFile(new URL(`../../../../${PAGE}`, import.meta.url));
  const [outbox, once] = snippetsOf({ path: PAGE, text }).map(({ code }) => code.split("// Use it.")[0]!);
  const folder = await Deno.makeTempDir();
  try {
    const telling = outbox!.replace("// or ctx.tell()", 'ctx.tell(Tallies, "all", { type: "add", n: 1 });');
    await Deno.writeTextFile(`${folder}/outbox.ts`, telling + TALLIES);
    await Deno.writeTextFile(`${folder}/once.ts`, `${once}export { once };`);
    await Deno.writeTextFile(`${folder}/main.js`, PROGRAM);
    const start = (moment: string) => new Program("-A", "--config", "deno.json", `${folder}/main.js`, folder, moment);
    for (const moment of isLong ? Array(5).fill(MOMENTS).flat() : ["forwarded", "booked"]) {
      await using program = start(moment);
      await program.until("dying");
    }
    await using program = start("count");
    const { stdout, stderr } = await program.ended();
    assert(stdout !== "", stderr);
    const { orders, refused, ...found } = JSON.parse(stdout);
    const expected = new Set<string>(refused.map((key: string) => `Workflow /order/${key} has failed: No`));
    assertLogsOnly(stderr, expected);
    assert(orders >= 3);
    assertEquals(found, { workflows: orders, told: orders, wrong: [] });
    if (isLong) console.log(stdout);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
