// Cinema between two processes, with the default codec, on a plain connection or with TLS.

import { ActorSystem, ask, type MessagesOf, MethodActor } from "@cinema/cinema";
import { type EndpointOptions, type Protocol, protocol, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { type Call, hostname, type Setup } from "../contender.ts";

type Security = Pick<EndpointOptions, "key" | "tls">;

export class Echo extends MethodActor {
  echo({ value }: { value: unknown }): unknown {
    return value;
  }
}
export const EchoProtocol: Protocol<MessagesOf<Echo>> = protocol(Echo, ["echo"]);

export async function serve({ tls }: Setup, security: Security = tls ? { tls } : {}): Promise<number> {
  const server = await RemoteServer.bind(`${hostname}:0`, security);
  server.register("echo", new ActorSystem().spawn(() => new Echo()), EchoProtocol);
  return server.address.port;
}

export async function connect({ port, tls }: Setup, security: Security = tls ? { tls } : {}): Promise<Call> {
  const client = await RemoteClient.connect(`${hostname}:${port}`, security);
  const actor = ask(client.remoteAddr("echo", EchoProtocol));
  return (_, value) => actor.echo({ value });
}
