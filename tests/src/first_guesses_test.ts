// What newcomers guess from the README is refused with the name of what they meant.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ActorSystem, ask, MethodActor, tell } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { ROOT } from "../../.tools/lint/source_tree.ts";
import { inFolder } from "./durable/engines.ts";
import { longTest } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { recordLog } from "../support/recorded_log.ts";

needs("read", "write", "run");

class Idle extends MethodActor {}
class Room extends DurableMethodActor<object> {
  say(): void {}
}

Deno.test("passing options to ask() or tell() logs a warning, but the index from map() does not", async () => {
  using log = recordLog();
  await using system = new ActorSystem();
  const idle = system.spawn(() => new Idle());
  [idle, idle].map(ask);
  ask(idle, { timeout: 5 } as never);
  tell(idle, { signal: AbortSignal.abort() } as never);
  await system.stop(idle);
  assertEquals(log.records.length, 2);
  assertStringIncludes(log.records[0]!.message, "use ask(address).method(fields, { timeout })");
  assertStringIncludes(log.records[1]!.message, "use tell(address).method(fields, { signal })");
});

Deno.test("calling a library operation as an actor method throws an error that names the right API", async () => {
  using _log = recordLog();
  await using system = new ActorSystem();
  await using entities = await Entities.open();
  const [Rooms, Orders] = [entity<Room>("room"), workflow("order", (_, { sleep }) => sleep(1))];
  entities.host(Rooms, () => new Room({}));
  entities.host(Orders);
  const [idle, room] = [system.spawn(() => new Idle()), entities.at(Rooms, "a")];
  await assertRejects(() => idle.send({ type: "stop" } as never), Error, "system.stop(address)");
  await assertRejects(() => room.send({ type: "subscribe" } as never), Error, "entities.subscribe(Kind, key)");
  await assertRejects(() => entities.at(Orders, "a").send("paid" as never), TypeError, '{ type: "paid", ...fields }');
});

const PROGRAM = `
  import { type ActorRef, type Addr, type AddrOf, ask, type Context, type ContextOf, MethodActor } from "@cinema/cinema";
  import type { DurableContext, EntityRef, WorkflowRef } from "@cinema/cinema/durable";
  class Clock extends MethodActor {}
  declare const addr: AddrOf<Clock>, ctx: ContextOf<Clock>, room: EntityRef<never>;
  declare const order: WorkflowRef<void, void, { type: "paid" }>;
`;
const GUESSES = {
  "type A = Context<Clock>": "write ContextOf<MyActor>",
  "type B = DurableContext<Clock>": "write DurableContextOf<MyActor>",
  "type C = Addr<Clock>": "write AddrOf<MyActor>",
  "type D = ActorRef<Clock>": "write ActorRef<MessagesOf<MyActor>>",
  "type E = EntityRef<Clock>": "write EntityRef<MessagesOf<MyActor>>",
  "ask(addr, { timeout: 5 })": ".method(fields, { timeout })",
  "order.send('paid', 900)": "write send({ type: name, ...fields })",
};

longTest("compiler errors name the fix for common API mistakes", () =>
  inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/guesses.ts`, PROGRAM + Object.keys(GUESSES).join(";\n"));
    const args = ["check", "--config=deno.json", `${folder}/guesses.ts`];
    const { stderr } = await new Deno.Command(Deno.execPath(), { args, cwd: ROOT, env: { NO_COLOR: "1" } }).output();
    for (const fix of Object.values(GUESSES)) assertStringIncludes(new TextDecoder().decode(stderr), fix);
  }));
