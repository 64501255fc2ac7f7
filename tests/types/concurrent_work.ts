/**
 * The type of the reply of `ctx.concurrently`. The code is never run: see `support.ts`.
 *
 * @module
 */

import { type ActorSystem, ask, type ContextOf, type LateReply, MethodActor } from "@cinema/cinema";
import { same, types } from "./support.ts";

type Outcome = { isFound: true; text: string } | { isFound: false };

declare function load(): Promise<string>;

types("the work may return less than its handler declares, but nothing else", (ctx: ContextOf<MethodActor>) => [
  (): LateReply<string | undefined> => ctx.concurrently(load),
  (): LateReply<Outcome> => ctx.concurrently(async () => ({ isFound: true, text: await load() })),
  (): LateReply<string[]> => ctx.concurrently(() => []),
  (): LateReply => ctx.concurrently(() => Promise.reject(new Error("Not yet"))),
  // @ts-expect-error -- A text is no number.
  (): LateReply<number> => ctx.concurrently(load),
  // @ts-expect-error -- The text may be missing.
  (): LateReply<string> => ctx.concurrently(async () => (await load()).at(0)),
]);

types("without a declared reply, a caller gets the result of the work", (system: ActorSystem) => {
  class Loader extends MethodActor {
    read(_: object, ctx: ContextOf<MethodActor>) {
      return ctx.concurrently(load);
    }
  }
  const reply = ask(system.spawn(() => new Loader())).read();
  same<Promise<string>, typeof reply>(true);
});
