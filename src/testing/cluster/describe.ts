/**
 * Describes the messages and events of a cluster for the trace.
 * @module
 */

import type { CoreEvent } from "../../../cluster/node/core.ts";
import type { ClusterMessage } from "../../../cluster/wire/cluster_codec.ts";

/** What a message is, in a few words. */
export function describe(message: ClusterMessage): string {
  if (message.kind === "directory") {
    const { body } = message.message;
    if (body.kind === "request") return `directory request since ${body.since}`;
    if (body.kind === "handovers") return `${body.handovers.length} handovers`;
    const { since, version, changes } = body.page;
    return `directory page ${since}..${version}, ${changes.length} changes`;
  }
  const { body, updates } = message.packet;
  const news = updates.map(({ id, incarnation, status, from }) =>
    ` ${id}:${incarnation}=${status}${from && `<${from}`}`
  );
  return bodyText(body) + (news.length === 0 ? "" : `, news:${news.join("")}`);
}

function bodyText(body: (ClusterMessage & { kind: "packet" })["packet"]["body"]): string {
  switch (body.kind) {
    case "ping":
      return `ping ${body.sequence} for ${body.target.id}`;
    case "ping-req":
      return `ping-req ${body.sequence} for ${body.target.id}`;
    case "ack":
    case "nack":
      return `${body.kind} ${body.sequence}`;
    case "digest":
      return `digest ${body.digest.toString(16)}${body.isJoin ? ", joins" : ""}`;
    case "state":
      return `state of ${body.records.length}${body.wantsReply ? ", wants reply" : ""}`;
    case "refusal":
      return `refusal: ${body.message}`;
    default:
      return body.kind;
  }
}

/** What a node has noticed, as the rest of a sentence that begins with its name. */
export function eventText(event: CoreEvent): string {
  switch (event.kind) {
    case "status":
      return `takes ${event.member.id} for ${event.member.status} (${event.member.uid}:${event.member.incarnation})`;
    case "conflict":
      return `sees ${event.other.id} at ${event.other.addr} and at ${event.known.addr}`;
    case "appeared":
    case "gone":
      return `${event.kind === "gone" ? "loses" : "finds"} ${event.location.name} on ${event.location.node}`;
    case "name-lost":
      return `has lost its name ${event.name} to ${event.winner.node}`;
    default:
      return JSON.stringify(event);
  }
}
