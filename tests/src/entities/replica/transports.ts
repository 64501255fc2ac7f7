import { newReplicaName } from "../../../../cluster/node/replica_names.ts";
import { ReplicaTransport } from "../../../../src/entities/replica/transport.ts";
import type { TunnelConnection } from "../../../../src/entities/replica/tunnel/connection.ts";
import { Tunnel, type TunnelOptions } from "../../../../src/entities/replica/tunnel/tunnel.ts";
import { systemClock } from "../../../../src/base/clock.ts";
import type { TransportUnderTest } from "../../../conformance/transport_suite.ts";

/** Two replicas without a port, of which one connects to the other. */
export function twoReplicas(
  stack: AsyncDisposableStack,
  optionsOf: (self: string) => Pick<TunnelOptions, "table" | "subscribe">,
): TransportUnderTest {
  const names = [newReplicaName({ hasPort: false }), newReplicaName({ hasPort: false })];
  const [client, server] = names.map((self) => {
    const tunnel = stack.use(new Tunnel({ self, clock: systemClock, ...optionsOf(self) }));
    const replicas = () => Promise.reject(new Error("The address has the name"));
    return new ReplicaTransport(self, { replicas, onHeartbeat: (listener) => listener(names) }, tunnel);
  });
  return {
    hostname: names[1]!,
    transport: { connect: (to, options) => client!.connect(to, options), listen: (at) => server!.listen(at) },
    reset: (connection) => (connection as TunnelConnection).reset("the test says so"),
  };
}
