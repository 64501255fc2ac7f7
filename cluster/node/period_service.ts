/**
 * Carries the questions about who holds in-memory shards. It is a service of its own, so that they do not queue behind
 * messages to the actors that wait for the answers. Every node has it, because a seed may be the only one that knows
 * two new hosts.
 * @module
 */

import type { Message } from "../../mod.ts";
import { type Protocol, protocol } from "../../remote/mod.ts";
import type { Clock, PeriodReply, PeriodService } from "../../src/actor/spi.ts";
import { isAlive, type MemberRecord } from "../membership/member.ts";
import { text } from "./entity_peers.ts";
import type { Services } from "./services.ts";

interface Asked extends Message<PeriodReply> {
  readonly type: "handover";
  readonly topic: string;
  readonly question: unknown;
  /** The asking node, which therefore hosts the kind. */
  readonly from?: string;
}

const PeriodProtocol: Protocol<Asked> = protocol<Asked>({
  handover: { name: "cinema.entity.Handover", request: text(), reply: text() },
});

/** Opens the service, which sends nothing until it is used. `members` lists the other nodes. */
export function openPeriodService(
  services: Services,
  members: () => readonly MemberRecord[],
  clock: () => Clock,
): PeriodService {
  const topics: PeriodService["topics"] = new Map();
  const askersByTopic = new Map<string, Set<string>>();
  const living = () => members().filter(isAlive).map(({ id }) => id);
  const askersOf = (topic: string) => living().filter((node) => askersByTopic.get(topic)?.has(node));
  const service = services.open<Asked>({
    name: "handover",
    protocol: PeriodProtocol,
    receive: async ({ topic, question, from }, call) => {
      call.accepted();
      // A new set drops the nodes that have gone.
      if (from !== undefined && !askersByTopic.get(topic)?.has(from)) {
        askersByTopic.set(topic, new Set([...askersOf(topic), from]));
      }
      return { living: living(), askers: askersOf(topic), answer: await topics.get(topic)?.(question) };
    },
  });
  return {
    topics,
    living,
    askersOf,
    clock,
    ask: (node, topic, question, options) =>
      service.ask(node, { type: "handover", topic, question, from: service.self.id }, { ...options, key: topic }).then(
        (reply) => reply as PeriodReply,
        unanswered,
      ),
  };
}

/** The caller asks again. */
function unanswered(): undefined {
  return undefined;
}
