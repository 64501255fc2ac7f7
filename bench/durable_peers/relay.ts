/**
 * Makes a database on this machine seem to be in another zone of a region.
 *
 * @module
 */

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";

/** What is added to each round trip, as exactly as a timer can. */
const DISTANCE_MS = 2;

/** Forwards connections to a port of the loopback interface, and delays what is sent there. */
export async function relayTo(port: number): Promise<{ readonly port: number } & Disposable> {
  const relay = createServer((client) => {
    const server = connect(port, "127.0.0.1");
    for (const [socket, other] of [[client, server], [server, client]] as const) {
      socket.setNoDelay().on("error", () => other.destroy()).on("close", () => other.destroy());
    }
    client.on("data", (bytes) => setTimeout(() => server.write(bytes), DISTANCE_MS));
    server.pipe(client);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return { port: (relay.address() as AddressInfo).port, [Symbol.dispose]: () => void relay.close() };
}
