// The recipes of `versions.md`, as the page has them, through a deployment. In virtual time.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { snippetsOf } from "../../../../.tools/gate/snippets.ts";
import {
  DurableMethodActor,
  type Entities,
  entity,
  workflow,
  type WorkflowContext,
} from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { needs } from "../../../support/permissions.ts";
import { Nodes } from "../../sharding/nodes.ts";

needs("read");

const HOUR = 3_600_000;
const Bills = workflow<object, string>("bill");

/** Checks its input in the first line, as the page advises. */
const CheckedBills = workflow("bill", async ({ cents, currency }: { cents?: number; currency?: string }, { step }) => {
  if (cents === undefined || currency === undefined) throw new TypeError("A bill needs cents and currency");
  return await step("charge", () => `${cents} ${currency}`);
});

/** Imports a snippet of the page. The page describes the check of a schema without one. */
async function recipe(name: "insert" | "optional" | "schema" | "rename") {
  if (name === "schema") return { Bills: CheckedBills };
  const path = "examples/guide/workflows/versions.md";
  const snippets = snippetsOf({ path, text: await Deno.readTextFile(path) });
  const { code } = snippets[["insert", "optional", "rename"].indexOf(name)]!;
  const resolved = code.replace("@cinema/cinema/durable", import.meta.resolve("../../../../src/durable/mod.ts"));
  return await import(`data:application/typescript,${encodeURIComponent(resolved)}`);
}

/** One process after the other, with an hour between them. */
class Releases extends Nodes {
  #entities: Entities | undefined;

  constructor() {
    super(new AuditedStore({ shards: 1 }));
  }

  async deploy(host: (entities: Entities) => void): Promise<Entities> {
    await this.clock.advance(100);
    if (this.#entities !== undefined) await this.run(this.#entities.close());
    await this.clock.advance(HOUR);
    return this.#entities = await this.start(`at ${this.clock.now()}`, host);
  }
}

Deno.test("the versioning recipe runs workflows from before and after an inserted step, also after a rollback", async () => {
  const { placeOrder } = await recipe("insert");
  const Orders = workflow<{ address: string }, void>("order");
  await using releases = new Releases();
  const firstSteps = [];
  for (const [n, [version, older]] of [[0], [1, 0], [0, 1]].entries()) {
    const options = { version: `${version}`, older: older === undefined ? {} : { [older]: placeOrder(older) } };
    const entities = await releases.deploy((on) => on.host(Orders, placeOrder(version), options));
    await releases.run(entities.at(Orders, `${n}`).start({ address: "Main Street 1" }));
    if (n === 0) continue;
    const previous = entities.at(Orders, `${n - 1}`);
    await releases.run(previous.result());
    firstSteps.push((await releases.run(previous.history()))!.entries[0]!.name);
  }
  assertEquals(firstSteps, ["charge", "check the address"]);
});

/** Starts a workflow of version 0 that passes its input to `again`. Returns what deploys a recipe as version 1. */
async function startOld(releases: Releases, input: object) {
  const old = async (input: object, { sleep, again }: WorkflowContext<object>) => {
    await sleep(HOUR);
    return await again(input);
  };
  await releases.run((await releases.deploy((on) => on.host(workflow("bill", old)))).at(Bills, "old").start(input));
  return async (name: Parameters<typeof recipe>[0]) => {
    const { Bills: Next } = await recipe(name);
    const options = { version: "1", older: { "0": old }, strict: true } as never;
    return (await releases.deploy((on) => on.host(Bills, Next.code, options))).at(Bills, "old");
  };
}

Deno.test("a schema holds a workflow whose old input reaches new code, until the field is optional", async () => {
  await using releases = new Releases();
  const deploy = await startOld(releases, { cents: 900 });
  const bill = await deploy("schema");
  await releases.clock.advance(5_000);
  const { kind, version, error } = await releases.run(bill.status());
  assertEquals([kind, version], ["held", "1"]);
  assertStringIncludes(error!, "A bill needs cents and currency");
  assertEquals(await releases.run((await deploy("optional")).result()), "900 EUR");
});

Deno.test("the versioning recipe reads a renamed input field under both names", async () => {
  for (const input of [{ amount: 900 }, { cents: 900 }]) {
    await using releases = new Releases();
    const deploy = await startOld(releases, input);
    assertEquals(await releases.run((await deploy("rename")).result()), "900 EUR");
  }
});

Deno.test("a message migration is not applied to tells that an older workflow version sends in the new release", async () => {
  const received = Promise.withResolvers<object>();
  class Account extends DurableMethodActor<object> {
    charge(message: { euros: number }): void {
      received.resolve(message);
    }
  }
  const Accounts = entity<Account>("account");
  const Old = workflow("fee", async (_: void, { sleep, tell }) => {
    await sleep(HOUR);
    await tell(Accounts, "ada", { type: "charge", euros: 9 });
  });
  await using releases = new Releases();
  await releases.run((await releases.deploy((on) => on.host(Old))).at(Old, "1").start());
  await releases.deploy((on) => {
    const migrations = [{ messages: { charge: () => ({ type: "charge", cents: 900 }) } }];
    on.host(Accounts, () => new Account({}), { migrations });
    on.host(workflow("fee", async (_: void) => {}), { version: "1", older: { "0": Old.code } });
  });
  assertEquals(await releases.run(received.promise), { euros: 9 });
});
