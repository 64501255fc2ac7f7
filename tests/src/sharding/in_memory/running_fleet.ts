// What the tests of `entities.running` and `entities.locate` add to the fleet of lists.

import { IncomingRequests } from "../../../../src/sharding/incoming_requests.ts";
import type { PeerResponse } from "../../../../src/sharding/protocol/peer_response.ts";
import type { Fleet, HostOptions, Member } from "../exclusive/fleet.ts";

/** So long that a listing takes several pages. */
export const LONG_KEYS: string[] = Array.from({ length: 600 }, (_, n) => `${n}`.padEnd(1_000, ".")).sort();

/** Starts hosts, and waits until their shards have settled. */
export async function startHosts(fleet: Fleet, names: string[], options: HostOptions = {}): Promise<Member[]> {
  const hosts = [];
  for (const name of names) hosts.push(await fleet.start(name, options));
  await fleet.sim.advance(fleet.store === undefined ? 1_000 : 6_000);
  return hosts;
}

/** Shows `intercept` each question about running keys that a node gets from another. It may return the response. */
export function interceptQuestions(intercept: () => PeerResponse | void): Disposable {
  const { receive } = IncomingRequests.prototype;
  IncomingRequests.prototype.receive = function (request, call) {
    const response = request.type === "running" ? intercept() : undefined;
    if (response === undefined) return receive.call(this, request, call);
    call.accepted();
    return Promise.resolve(response);
  };
  return { [Symbol.dispose]: () => void Object.assign(IncomingRequests.prototype, { receive }) };
}
