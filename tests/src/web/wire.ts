// A WebSocket between a gateway and a client, in memory.

import { valueOfText } from "../../../src/spi.ts";
import type { ClientSocket } from "../../../src/web/browser/platform.ts";
import type { ServerFrame } from "../../../src/web/browser/wire.ts";
import type { Gateway, SocketListener } from "../../../src/web/mod.ts";

/** The client's end, and the switches of the network. */
export class Wire implements ClientSocket {
  onopen: ((event: never) => unknown) | null = null;
  onmessage: ((event: never) => unknown) | null = null;
  onclose: ((event: never) => unknown) | null = null;
  /** The status of the handshake. */
  readonly status: Promise<number>;
  /** What has reached the client. */
  readonly frames: ServerFrame[] = [];
  /** Why it was closed. */
  code: number | undefined;
  /** While the client reads nothing: what the server has sent. */
  #unread: string[] | undefined;
  #listener: SocketListener | undefined;

  constructor(api: Gateway<unknown>, headers: Record<string, string> = {}) {
    const all = { "upgrade": "websocket", "sec-websocket-protocol": "cinema.1", ...headers };
    const upgrade = (_: Request, listener: SocketListener) => (this.#listener = listener, new Response());
    this.status = api.fetch(new Request("https://chat.example/api", { headers: all }), upgrade).then((response) => {
      if (!response.ok) return this.cut(), response.status;
      const unsent = () => this.unsent;
      this.#listener!.open({
        get bufferedAmount() {
          return unsent();
        },
        send: (text) => this.#unread ? this.#unread.push(text) : this.#deliver(text),
        close: (code, reason) => queueMicrotask(() => this.cut(code, reason)),
      });
      this.onopen?.(undefined as never);
      return 101;
    });
  }

  /** The characters that wait on the server. */
  get unsent(): number {
    return this.#unread?.reduce((sum, text) => sum + text.length, 0) ?? 0;
  }

  send(data: unknown): void {
    queueMicrotask(() => this.code === undefined && this.#listener!.message(data));
  }

  /** Sends frames as JSON. */
  write(...frames: unknown[]): void {
    for (const frame of frames) this.send(JSON.stringify(frame));
  }

  close(): void {
    this.cut(1000);
  }

  /** Ends it on both sides. */
  cut(code = 1006, reason = ""): void {
    if (this.code !== undefined) return;
    this.code = code;
    this.#listener?.closed();
    this.onclose?.({ code, reason } as never);
  }

  /** Nothing reaches the client any more. */
  stall(): void {
    this.#unread ??= [];
  }

  /** It does again, and so does what was held up. */
  flow(): void {
    for (const text of this.#unread ?? []) this.#deliver(text);
    this.#unread = undefined;
  }

  #deliver(data: string): void {
    queueMicrotask(() => {
      if (this.code !== undefined) return;
      this.frames.push(valueOfText(data) as ServerFrame);
      this.onmessage?.({ data } as never);
    });
  }
}
