// An idempotent HTTP service that fails at random, before or after it performs the requested effect. It exits when its
// parent closes standard input.

import { SeededRandom } from "../../src/testing/seeded_random.ts";
import { type Done, isRefused, type Ledger } from "./orders.ts";

const random = new SeededRandom(Number(Deno.args[0]));
const done = new Map<string, Done>();
let calls = 0;

async function answer(request: Request): Promise<Response> {
  const [, what, order] = new URL(request.url).pathname.split("/");
  if (what === "ledger") return Response.json({ done: [...done.values()], calls } satisfies Ledger);
  calls++;
  await new Promise((resolve) => setTimeout(resolve, random.next() * 30));
  if (random.next() < 0.1) return new Response("Not now", { status: 503 });
  const key = request.headers.get("idempotency-key")!;
  if (what === "ship" && isRefused(Number(order))) return new Response("Nobody can bring it there", { status: 409 });
  if (!done.has(key)) done.set(key, { key, what: what as Done["what"], order: Number(order) });
  if (random.next() < 0.1) return new Response("It is done, and the answer is lost", { status: 500 });
  return new Response(`${what} ${order}`);
}

const onListen = ({ port }: Deno.NetAddr) => console.log(`http://127.0.0.1:${port}`);
const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen }, answer);
for await (const _ of Deno.stdin.readable);
await server.shutdown();
