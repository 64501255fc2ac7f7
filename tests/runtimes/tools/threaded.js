import { Threads } from "@cinema/cinema/threads";
import { Echoes } from "./echoes.js";
import { EchoProtocol, run } from "./program.js";

/** Resolves with what a thread echoes: "1 2 hello". */
export async function runThreaded(options) {
  await using threads = await Threads.start(Echoes, { count: 1, ...options });
  return await threads.client.remoteAddr("echo", EchoProtocol).send({ type: "echo", value: await run() });
}
