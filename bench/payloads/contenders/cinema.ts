// Cinema between two processes, with the default codec.

import { ActorSystem, ask, type MessagesOf, MethodActor } from "@cinema/cinema";
import { type Protocol, protocol, RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { type Call, hostname, type Setup } from "../contender.ts";

const key = "0123456789abcdef".repeat(4);

export class Echo extends MethodActor {
  echo({ value }: { value: unknown }): unknown {
    return value;
  }
}
export const EchoProtocol: Protocol<MessagesOf<Echo>> = protocol(Echo, ["echo"]);

export async function serve({ tls }: Setup): Promise<number> {
  const server = await RemoteServer.bind({ hostname, port: 0, ...tls && { key } });
  server.register("echo", new ActorSystem().spawn(() => new Echo()), EchoProtocol);
  return server.address.port;
}

export async function connect({ port, tls }: Setup): Promise<Call> {
  const client = await RemoteClient.connect({ hostname, port, ...tls && { key } });
  const actor = ask(client.remoteAddr("echo", EchoProtocol));
  return (_, value) => actor.echo({ value });
}
