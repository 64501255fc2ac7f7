import type { SocketListener } from "../../src/web/mod.ts";

/** Accepts a gateway's WebSocket with Deno's own upgrade, as in the example of `SocketListener`. */
export function upgradeOnDeno(request: Request, listener: SocketListener): Response {
  const { socket, response } = Deno.upgradeWebSocket(request, { protocol: "cinema.1", idleTimeout: 0 });
  socket.onopen = () => listener.open(socket);
  socket.onmessage = ({ data }) => listener.message(data);
  socket.onclose = () => listener.closed();
  return response;
}
