/**
 * The service that carries the batches of topics between nodes. The rules are in `src/topics/`, which only a program
 * with a topic bundles.
 * @module
 */

import type { Message } from "../../mod.ts";
import { type Codec, json, NoRouteError, type Protocol, protocol } from "../../remote/mod.ts";
import { decodeText, utf8Of } from "../../remote/spi.ts";
import type { OpenTopicService } from "../../src/actor/spi.ts";
import type { MemberRecord } from "../membership/member.ts";
import type { Services } from "./services.ts";

interface Parts {
  readonly parts: readonly string[];
}

type Batch = Message<number> & Parts & { readonly type: "ask" } | Message & Parts & { readonly type: "tell" };

/** The parts of a batch, with a NUL between them. */
const PARTS: Codec<Parts> = {
  encode: ({ parts }) => utf8Of(parts.join("\0")),
  decode(bytes): Parts {
    const parts: string[] = [];
    for (let start = 0; start <= bytes.length;) {
      const found = bytes.indexOf(0, start);
      const end = found === -1 ? bytes.length : found;
      parts.push(decodeText(bytes.subarray(start, end)));
      start = end + 1;
    }
    return { parts };
  },
};

/** Returns the function with which topics open their service on a node. */
export function topicServiceOf(services: Services, members: () => readonly MemberRecord[]): OpenTopicService {
  return ({ receive, changed, mayAnnounceLeave }) => {
    const batches: Protocol<Batch> = protocol<Batch>({
      ask: { name: "cinema.topic.Ask", request: PARTS, reply: json() },
      tell: { name: "cinema.topic.Tell", request: PARTS },
    });
    const service = services.open<Batch>({
      name: "topics",
      protocol: batches,
      isUntraced: true,
      receive: ({ parts }) => receive(parts),
      changed: ({ kind }) => kind === "liveness" && changed(),
    });
    services.mayAnnounceLeave = mayAnnounceLeave;
    return {
      self: () => service.self,
      members,
      ask: (node, parts, timeout) =>
        (service.ask(node, { type: "ask", parts }, { timeout }) as Promise<number>).catch((error) =>
          error instanceof NoRouteError ? "absent" : error
        ),
      tryTell: (node, parts) => service.tryTell(node, { type: "tell", parts }) === "sent",
      close: () => service.close(),
    };
  };
}
