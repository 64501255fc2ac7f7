// Cinema, on a plain connection or with TLS.

import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
import { type EndpointOptions, protocol, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { hostname, type Setup } from "../../contender.ts";
import { type Feed, type Open, sourceOf } from "../feed.ts";

type Security = Pick<EndpointOptions, "key" | "tls">;

class Feeder extends MethodActor {
  open(feed: Feed): ReadableStream<unknown> {
    return sourceOf(feed);
  }
}
const Feeders = protocol(Feeder, ["open"]);

export async function serve({ tls }: Setup, security: Security = tls ? { tls } : {}): Promise<number> {
  const server = await RemoteServer.bind(`${hostname}:0`, security);
  server.register("feeder", new ActorSystem().spawn(() => new Feeder()), Feeders);
  return server.address.port;
}

export async function connect({ port, tls }: Setup, security: Security = tls ? { tls } : {}): Promise<Open> {
  const client = await RemoteClient.connect(`${hostname}:${port}`, security);
  const feeder = ask(client.remoteAddr("feeder", Feeders));
  return (feed) => feeder.open(feed);
}
