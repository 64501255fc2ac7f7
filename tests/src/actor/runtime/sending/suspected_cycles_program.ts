// Plays cycles of tells and a slow pipeline without async contexts, as in a browser, and prints what has happened.

import type { Addr } from "../../../../../mod.ts";
import type { Do } from "../../../../support/scripted.ts";

for (const name of ["Deno", "process"]) Reflect.deleteProperty(globalThis, name);
const { setLogger } = await import("../../../../../mod.ts");
const { act, Stage } = await import("../../../../support/scripted.ts");

const codes = new Set<string>();
setLogger(({ code }) => void codes.add(code));
const counts = { results: 0, indexed: 0, heldByPipeline: 0, refused: 0 };

async function tellMany(to: Addr<Do>, count: number, message: Do): Promise<void> {
  for (let n = 0; n < count; n++) if (await to.doSend(message) === "full") counts.refused++;
}

const stage = new Stage();
const boss = await stage.spawn("boss");
const worker = await stage.spawn("worker");
const result = act(() => counts.results++);
boss.doSend(act(() => tellMany(worker, 5_000, act(() => Promise.resolve().then(() => boss.doSend(result))))));

const importer = await stage.spawn("importer", {}, { capacity: 16 });
const save = act((ctx) => ctx.sleep(1).then(() => importer.doSend(act(() => counts.indexed++))));
for (let producer = 0; producer < 10; producer++) tellMany(importer, 50, save);

const slow = await stage.spawn("slow");
tellMany(slow, 5_000, act((ctx) => ctx.sleep(3_500)));

const tiny = await stage.spawn("tiny", {}, { capacity: 1, maxWaiting: 2 });
tiny.doSend(act(() => tellMany(tiny, 4, act(() => {}))));

await stage.clock.advance(120_000);
counts.heldByPipeline = -slow.desiredSize!;
console.log(JSON.stringify({ ...counts, isLogged: codes.has("tells-stuck") }));
