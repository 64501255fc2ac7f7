// deno-lint-ignore-file default-param-last -- nact passes the state first, and none at the start

import { type ActorContext, dispatch, type Ref, spawn, start, stop } from "nact";
import { compute } from "../kernels.ts";
import type { Sizes } from "../suite.ts";

type Work = { sender: Ref<number> };

function work(_: undefined, { sender }: Work, { self }: ActorContext<Work, Ref<never>>): void {
  dispatch(sender, compute(37.2) > 0 ? 1 : 0);
  stop(self);
}

export async function run({ workers }: Sizes<"fork_join">): Promise<number> {
  const system = start();
  const sum = await new Promise<number>((done) => {
    let left = workers;
    const joiner = spawn(system, (sum = 0, result: number) => {
      if (--left === 0) done(sum + result);
      return sum + result;
    }, "joiner");
    // nact names an anonymous actor with 32 random bits, and among so many siblings two such names often collide.
    for (let i = 0; i < workers; i++) dispatch(spawn(system, work, `worker-${i}`), { sender: joiner });
  });
  stop(system);
  return sum;
}
