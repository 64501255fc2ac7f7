import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

/** What a client finds of a dropped connection: it is closed, or its next bytes get a reset, or no reply at all. */
export type Drop = "closed" | "reset" | "silent";

interface Link {
  readonly client: Socket;
  drop?: Drop;
}

/** A relay that drops connections. It uses `node:net`, because `Deno.Conn` cannot send a reset. */
export class NatGateway implements AsyncDisposable {
  /** What clients connect to. */
  url = "";
  /** Everything that the server has been sent, as text. */
  sent = "";
  readonly #listener: Server = createServer({ noDelay: true });
  readonly #links: Set<Link> = new Set();
  #hold: { readonly text: string; resolve(deliver: () => void): void } | undefined;

  /** Starts a gateway to the server of a URL. */
  static async start(target: string): Promise<NatGateway> {
    const gateway = new NatGateway();
    const listener = gateway.#listener.on("connection", (client) => gateway.#serve(client, new URL(target)));
    await once(listener.listen(0, "127.0.0.1"), "listening");
    const { port } = listener.address() as AddressInfo;
    gateway.url = Object.assign(new URL(target), { host: `127.0.0.1:${port}` }).href;
    return gateway;
  }

  /** Drops the open connections, or those whose index is chosen. New ones work. */
  drop(drop: Drop, isChosen: (index: number) => boolean = () => true): void {
    for (const link of [...this.#links].filter((_, index) => isChosen(index))) {
      link.drop = drop;
      if (drop === "closed") link.client.end();
    }
  }

  /** Holds back the replies on the next connection that sends `text`. Resolves to a function that delivers them. */
  holdReplyTo(text: string): Promise<() => void> {
    return new Promise((resolve) => this.#hold = { text, resolve });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { client } of this.#links) client.destroy();
    await once(this.#listener.close(), "close");
  }

  #serve(client: Socket, { hostname, port }: URL): void {
    const link: Link = { client };
    const server = connect({ host: hostname, port: Number(port || 5432), noDelay: true });
    const close = (): void => {
      this.#links.delete(link);
      client.destroy();
      server.destroy();
    };
    this.#links.add(link);
    for (const socket of [client, server]) socket.on("error", close).on("close", close);
    server.pipe(client);
    client.on("data", (bytes) => {
      if (link.drop === "reset") client.resetAndDestroy();
      if (link.drop !== undefined) return;
      this.sent += bytes;
      if (this.#hold !== undefined && bytes.includes(this.#hold.text)) {
        server.unpipe(client);
        this.#hold.resolve(() => server.pipe(client));
        this.#hold = undefined;
      }
      server.write(bytes);
    });
  }
}
