// Cinema aborts an upload: by the signal of a "reply" that its reader leaves, or by that of an "actor" that stops.
// The second argument says who awaits the upload: the top level ("await"), a function ("main"), or nobody.

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { ActorSystem, ask, type ContextOf, MethodActor, replyStream, setLogger } from "@cinema/cinema";

let upload: Promise<void> | undefined;

class Report extends MethodActor {
  rows(_: object, ctx: ContextOf<Report>): ReadableStream<number> {
    return replyStream(ctx, function* (signal) {
      upload = sleep(600_000, undefined, { signal });
      yield* [1, 2];
    });
  }
  quit(_: object, ctx: ContextOf<Report>): void {
    upload = ctx.sleep(600_000);
    ctx.stop();
  }
}

async function main(): Promise<void> {
  const report = ask(new ActorSystem().spawn(() => new Report()));
  if (signal === "actor") await report.quit();
  else for await (const _ of await report.rows()) break;
  await (waiter === undefined ? sleep(0) : upload);
  console.log("ended");
}

const [signal, waiter] = process.argv.slice(2);
setLogger(({ code }) => console.log(code));
if (waiter === "main") main();
else await main();
