/**
 * The service that carries the batches of topics between nodes. The rules are in `src/topics/`, which only a program
 * with a topic bundles.
 * @module
 */

import type { Message } from "../../mod.ts";
import { type Codec, NoRouteError, type Protocol, protocol } from "../../remote/mod.ts";
import { decodeText, utf8Of } from "../../remote/spi.ts";
import type { OpenTopicService } from "../../src/actor/spi.ts";
import type { MemberRecord } from "../membership/member.ts";
import type { Services } from "./services.ts";

type Batch = (Message<number> & { type: "ask" } | Message & { type: "tell" }) & { readonly body: unknown };

/** A batch has only strings and numbers, so it needs none of the checks of `json()`. */
function plainJson<T>(): Codec<T> {
  return { encode: (value) => utf8Of(JSON.stringify(value)), decode: (bytes) => JSON.parse(decodeText(bytes)) };
}

/** Returns the function with which topics open their service on a node. */
export function topicServiceOf(services: Services, members: () => readonly MemberRecord[]): OpenTopicService {
  return ({ receive, changed, mayAnnounceLeave }) => {
    const batches: Protocol<Batch> = protocol<Batch>({
      ask: { name: "cinema.topic.Ask", request: plainJson(), reply: plainJson() },
      tell: { name: "cinema.topic.Tell", request: plainJson() },
    });
    const service = services.open<Batch>({
      name: "topics",
      protocol: batches,
      isUntraced: true,
      receive: ({ body }) => receive(body),
      changed: ({ kind }) => kind === "liveness" && changed(),
    });
    services.mayAnnounceLeave = mayAnnounceLeave;
    return {
      self: () => service.self,
      members,
      ask: (node, body, timeout) =>
        (service.ask(node, { type: "ask", body }, { timeout }) as Promise<number>).catch((error) =>
          error instanceof NoRouteError ? "absent" : error
        ),
      tryTell: (node, body) => service.tryTell(node, { type: "tell", body }) === "sent",
      close: () => service.close(),
    };
  };
}
