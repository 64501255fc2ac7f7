import { condition, defineUpdate, proxyActivities, setHandler } from "@temporalio/workflow";

type Activities = Record<"plus" | "times", (a: number, b: number) => Promise<number>>;

const { plus, times } = proxyActivities<Activities>({ startToCloseTimeout: "1 minute" });

/** A workflow of three steps. */
export async function three(n: number): Promise<number> {
  return await plus(await times(await plus(n, 1), 2), 3);
}

/** A workflow that never ends stands for a keyed object. */
export async function counter(): Promise<void> {
  let total = 0;
  setHandler(defineUpdate<number, [number]>("add"), (n) => total += n);
  await condition(() => false);
}
