/**
 * A real node of `e1e60b14` runs workflows that owe replies, and takes over the actor that waits for them. It loses no
 * reply, and a subscriber gets its resets. It is a part of `deno task test:slow rolling`.
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ask } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { Carts, Charges, hostCarts, hostCharges } from "../src/durable/workflow/fixtures/carts.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const PROGRAM = "tests/rolling/released_replies.ts";
const CARTS = "tests/src/durable/workflow/fixtures/carts.ts";

await using release = await releaseOf("e1e60b14", PROGRAM);
await Deno.copyFile(CARTS, `${release.folder}/${CARTS}`);
await using server = await PostgresServer.start();
await using old = new ReleasedProcess({ cwd: release.folder, program: PROGRAM }, server.url);
await old.ask("charges");
await using front = await Entities.open(server.url);
const cart = ask(front.at(Carts, "c"));
const items = front.subscribe<string>(Carts, "c", { signal: AbortSignal.timeout(180_000) }).getReader();
const next = async () => (await items.read()).value;

await using first = new ReleasedProcess({ cwd: ".", program: PROGRAM }, server.url);
await first.ask("carts");
assertEquals(await next(), { kind: "reset" });
const [quick, slow] = await cart.pay({ delays: [1, 1e7] });
assertEquals(await next(), { kind: "value", value: quick! });
console.log("A workflow on the old node replies");

first.signal("SIGKILL");
await old.ask("carts");
assertEquals(await next(), { kind: "reset" });
await front.at(Charges, slow!).cancel("Cancelled");
await delay(3_000);
assertEquals(await cart.told(), [[quick!, 1]]);
console.log("An actor on the old node leaves its reply in the store");

old.signal("SIGKILL");
hostCarts(front);
hostCharges(front);
assertEquals(await next(), { kind: "reset" });
while ((await cart.told()).length < 2) await next();
assertEquals(await cart.told(), [[quick!, 1], [slow!, "Cancelled"]]);
console.log("After the upgrade it has each reply once");
