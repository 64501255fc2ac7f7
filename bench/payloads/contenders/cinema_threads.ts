// Cinema between the main thread and one worker.

import { ask } from "@cinema/cinema";
import { threadModule, Threads } from "@cinema/cinema/threads";
import type { Call } from "../contender.ts";
import { Echo, EchoProtocol } from "./cinema.ts";

const Echoes = threadModule(import.meta.url, ({ system, node }) => {
  node.register("echo", system.spawn(() => new Echo()), EchoProtocol);
});

export async function connect(): Promise<Call> {
  const threads = await Threads.start(Echoes, { count: 1 });
  const actor = ask(threads.client.remoteAddr("echo", EchoProtocol));
  return (_, value) => actor.echo({ value });
}
