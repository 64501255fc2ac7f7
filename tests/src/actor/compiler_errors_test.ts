// The compiler's errors for common mistakes name the remedy.

import { assertStringIncludes } from "@std/assert";
import { ROOT } from "../../../.tools/lint/source_tree.ts";
import { inFolder } from "../../support/folder.ts";
import { longTest } from "../../support/long.ts";
import { needs } from "../../support/permissions.ts";

needs("read", "write", "run");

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
