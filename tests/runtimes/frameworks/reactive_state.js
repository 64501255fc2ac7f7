// Keeps the client, an address and the proxy of ask() in the state of MobX or Svelte, and approves a refund with them.

import { writeFile } from "node:fs/promises";
import process from "node:process";
import { ask, connect } from "@cinema/cinema/client";
import { observable } from "mobx";
import { compileModule } from "svelte/compiler";

async function svelteState(fields) {
  const source = "export function stateOf(fields) { const state = $state(fields); return state; }";
  await writeFile("built_state.js", compileModule(source, { generate: "client" }).js.code);
  return (await import("./built_state.js")).stateOf(fields);
}

const stateOf = { mobx: observable, svelte: svelteState }[process.argv[2]];
const state = await stateOf({ client: connect(`http://127.0.0.1:${process.env.PORT}/api`, "secret") });
state.refund = state.client.at("refund", crypto.randomUUID());
state.calls = ask(state.refund);

await state.refund.start(20, { timeout: 120_000 });
for await (const { kind, isWaiting, shown } of state.refund.live({ type: "status" })) {
  if (isWaiting) await state.calls.approve({ question: shown.question });
  if (kind !== "done") continue;
  console.log(shown.text);
  break;
}
state.client.close();
