import type { SimulatedProcess } from "../../../src/testing/mod.ts";
import type { Connection, Transport } from "../../../remote/mod.ts";
import { inProcess } from "../../../remote/transport/transport.ts";

/** A firewall that refuses connections, so that the port of a running node looks like that of a dead process. */
export class Firewall {
  readonly #open: { readonly from: string; readonly to: string; readonly connection: Connection }[] = [];
  #isolated: readonly string[] = [];

  /** Returns the transport of a process behind this firewall. */
  transportOf({ host, clock, transport }: SimulatedProcess): Transport {
    return inProcess({
      listen: (address, options) => transport.listen(address, options),
      connect: async (address, options) => {
        if (this.#separates(host, address.hostname)) {
          await new Promise<void>((resolve) => clock.schedule(1, resolve));
          throw Object.assign(new Error("Connection refused"), { code: "ECONNREFUSED" });
        }
        const connection = await transport.connect(address, options);
        this.#open.push({ from: host, to: address.hostname, connection });
        return connection;
      },
    });
  }

  /** Ends the connections between these hosts and all others, and refuses new ones. */
  isolate(hosts: readonly string[]): void {
    this.#isolated = hosts;
    for (const { from, to, connection } of this.#open) {
      if (this.#separates(from, to)) connection.close();
    }
  }

  #separates(from: string, to: string): boolean {
    return this.#isolated.includes(from) !== this.#isolated.includes(to);
  }
}
