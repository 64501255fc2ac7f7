/**
 * The other side of the benchmark: counters in a thread or, where this file is run with a seed, in a process that ends
 * with its input.
 * @module
 */

import { Actor, ActorSystem, type Message } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { json, type Protocol, protocol } from "@cinema/cinema/remote";
import { type ThreadContext, type ThreadModule, threadModule } from "@cinema/cinema/threads";
import protobuf from "protobufjs";

/** Adds a number. */
export interface Add extends Message {
  readonly type: "add";
  readonly n: number;
}

/** Asks for the sum. */
export interface Sum extends Message<{ n: number }> {
  readonly type: "sum";
}

const number = protobuf.parse(`syntax = "proto3"; message Number { uint32 n = 1; }`).root.lookupType("Number");

/** A counter is registered under the name of each protocol. */
export const PROTOCOLS: Readonly<Record<"protobuf" | "json", Protocol<Add | Sum>>> = {
  protobuf: protocol<Add | Sum>({
    add: { name: "bench.Add", request: number },
    sum: { name: "bench.Sum", request: number, reply: number },
  }),
  json: protocol<Add | Sum>({
    add: { name: "bench.Add", request: json() },
    sum: { name: "bench.Sum", request: json(), reply: json() },
  }),
};

class Counter extends Actor<Add | Sum> {
  #sum = 0;
  add({ n }: Add): void {
    this.#sum += n;
  }
  sum(): { n: number } {
    return { n: this.#sum };
  }
}

function host({ system, node }: Pick<ThreadContext, "system" | "node">): void {
  for (const [name, protocol] of Object.entries(PROTOCOLS)) {
    node.register(
      name,
      system.spawn(() => new Counter()),
      protocol,
    );
  }
}

/** The counters in a thread. */
export const Counters: ThreadModule = threadModule(import.meta.url, host);

if (Deno.args[0] === "--seed") {
  await using system = new ActorSystem();
  await using node = new ClusterNode("other", "127.0.0.1:0");
  host({ system, node });
  await node.join([Deno.args[1]!]);
  await Deno.stdin.readable.pipeTo(new WritableStream());
}
