// A reader leaves a reply, which aborts an upload. With the argument "await", the script then awaits that upload.

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { ActorSystem, ask, type ContextOf, MethodActor, replyStream } from "@cinema/cinema";

let upload: Promise<void> | undefined;

class Report extends MethodActor {
  rows(_: object, ctx: ContextOf<Report>): ReadableStream<number> {
    return replyStream(ctx, function* (signal) {
      upload = sleep(600_000, undefined, { signal });
      yield* [1, 2];
    });
  }
}

for await (const _ of await ask(new ActorSystem().spawn(() => new Report())).rows()) break;
await (process.argv[2] === "await" ? upload : sleep(0));
console.log("ended");
