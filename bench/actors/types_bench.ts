/**
 * Type-checking: what the compiler needs for an actor with many messages, each of which is asked once. It should grow
 * with their number, and not with its square.
 *
 * @module
 */

import { compare, isSmoke } from "../support/compare.ts";
import { mayBench } from "../support/permissions.ts";

const MESSAGES = 400;

// Each run starts the compiler, which is too slow to only see that it works.
if (!isSmoke && mayBench("run")) {
  compare({
    name: `types: an actor with ${MESSAGES} messages, each asked once (floor: each told)`,
    operations: MESSAGES,
    unit: "checked messages",
    runs: 1,
    floor: () => check(program(MESSAGES, "doSend")),
    cinema: () => check(program(MESSAGES, "send")),
  });
}

/** A program that sends each message of one actor in a function that is never called. */
function program(messages: number, send: "send" | "doSend"): string {
  const numbers = Array.from({ length: messages }, (_, i) => i);
  return [
    'import type { Addr, Message } from "@cinema/cinema";',
    ...numbers.map((i) => `interface M${i} extends Message<number> { type: "m${i}"; field${i}: number }`),
    `type Messages = ${numbers.map((i) => `M${i}`).join(" | ")};`,
    "export async function sendAll(addr: Addr<Messages>): Promise<void> {",
    ...numbers.map((i) => `  await addr.${send}({ type: "m${i}", field${i}: ${i} });`),
    // Each run must be of another program: the compiler remembers which ones are right.
    `} // ${crypto.randomUUID()}`,
  ].join("\n");
}

/** Type-checks a program, and runs the nothing that it does. */
async function check(source: string): Promise<void> {
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "--check", "-"],
    cwd: new URL(".", import.meta.url),
    stdin: "piped",
    stdout: "null",
    stderr: "piped",
  }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(source));
  await writer.close();
  const { success, stderr } = await child.output();
  if (!success) throw new Error(`The program does not compile:\n${new TextDecoder().decode(stderr)}`);
}
