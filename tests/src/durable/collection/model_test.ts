import { checkInCluster, checkInOneProcess } from "./model_runs.ts";

Deno.test("Collections equal a Map through every fault of the store, in one process", async () => {
  for (let seed = 1; seed <= 8; seed++) await checkInOneProcess(seed, 180);
});

Deno.test("Collections equal a Map while nodes come, leave, are killed and lose the store", async () => {
  for (let seed = 1; seed <= 4; seed++) await checkInCluster(seed, 160);
});
