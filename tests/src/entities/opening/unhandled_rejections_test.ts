import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { Entities } from "@cinema/cinema/durable";
import { needs } from "../../../support/permissions.ts";

needs("read", "write");

Deno.test("Entities.open passes surviveUnhandledRejections to its system", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (at) => Deno.remove(at, { recursive: true }));
  stack.use(await Entities.open(`${folder}/app.db`, { surviveUnhandledRejections: true }));
  const logged: unknown[] = [];
  stack.adopt(console.error, (error) => void (console.error = error));
  console.error = (...parts) => logged.push(parts);
  Promise.reject(new Error("forgotten"));
  for (let turn = 0; turn < 1_000 && logged.length === 0; turn++) await delay(1);
  assertEquals(logged.length, 1);
});
