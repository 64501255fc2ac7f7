/**
 * Passes each request of another node to the part of sharding that handles it.
 * @module
 */

import type { Reports } from "../actor/runtime/reporting/reports.ts";
import type { IncomingCall } from "../actor/peers.ts";
import { shardOf } from "../keyed/shard_of.ts";
import { keyOf, kindOf } from "../keyed/entity_id.ts";
import type { RunningKeys } from "./in_memory/running_keys.ts";
import type { Balancer } from "./ownership/balancer.ts";
import type { Sharding } from "./ownership/ownership.ts";
import { type OwnsRequest, readOwnsRequest } from "./protocol/owns_requests.ts";
import type { PeerResponse } from "./protocol/peer_response.ts";
import type { PeerRequest } from "./protocol/peers.ts";
import { logLostTell } from "./routing/lost_tells.ts";
import { messageTaskOf } from "./routing/shard_task.ts";
import type { ShardedKind } from "./routing/sharded_kind.ts";

export interface IncomingRequestsOptions extends Sharding {
  readonly balancer: Balancer;
  readonly running: RunningKeys;
  readonly reports: Reports;
}

/** Handles the requests that other nodes send about shards and their actors. */
export class IncomingRequests {
  readonly #options: IncomingRequestsOptions;

  constructor(options: IncomingRequestsOptions) {
    this.#options = options;
  }

  async receive(request: PeerRequest, call: IncomingCall): Promise<PeerResponse> {
    if (request.type === "owns") return await this.#handleOwnsRequest(readOwnsRequest(request), call);
    const { kinds, shards, reports } = this.#options;
    const kind = kinds.get("stream" in request ? kindOf(request.stream) : request.kind);
    if (kind === undefined) return { kind: "moved" };
    if (request.type === "released") {
      // Accept immediately, so that the next request need not wait for this claim and the store can batch the claims.
      call.accepted();
      await this.#claimReleasedShard(kind, request);
      return { kind: "reply" };
    }
    const response = await kind.receiver.receive(shardOf(keyOf(request.stream), shards), request, call);
    // The sender has cancelled this request, so it gets no response, and cannot learn that its tell was not delivered.
    // Log the loss here instead.
    if (response.kind === "moved" && request.type === "deliver" && request.isTell && call.signal.aborted) {
      logLostTell(reports, messageTaskOf(request.stream, request.message, "tell"), "aborted", call.signal.reason);
    }
    return response;
  }

  async #claimReleasedShard(kind: ShardedKind, request: Extract<PeerRequest, { type: "released" }>): Promise<void> {
    const { peers, balancer } = this.#options;
    const { index, version = kind.versionOf(index) } = request;
    kind.setVersions([{ index, version }]);
    if (request.isLoan) {
      kind.borrowed.add(index);
      await kind.own.take(index);
    } else if (kind.assignedNodes[index] === peers.self) balancer.claimInBackground(request.kind, index);
  }

  #handleOwnsRequest(request: OwnsRequest, call: IncomingCall): PeerResponse | Promise<PeerResponse> {
    const { kinds, balancer, running } = this.#options;
    if ("kind" in request && !kinds.has(request.kind)) return { kind: "moved" };
    call.accepted();
    switch (request.type) {
      case "ownership": {
        const response = kinds.get(request.kind)!.receiver.owns(request.index);
        return balancer.exclusive.get(request.kind)?.explainDelay(request.index, response) ?? response;
      }
      case "forwarding":
        kinds.get(request.kind)!.forwardingAnnounced(request.index, request.backlog);
        return { kind: "reply" };
      case "running":
        return running.responder.respond(request.query).then((value) => ({ kind: "reply", value }));
      default:
        return balancer.ownership.receive?.(request) ?? { kind: "reply" };
    }
  }
}
