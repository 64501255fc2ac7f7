/**
 * A server of `server.ts`, and sockets to it.
 * @module
 */

import { LAST_PART, PART, RECEIPT, type ServerFrame } from "../../src/web/browser/wire.ts";

/** A socket on which a user has signed in. */
export interface Peer {
  readonly socket: WebSocket;
  write(frame: unknown): void;
}

/** A running server. */
export class Side implements AsyncDisposable {
  readonly port: number;
  readonly #child: Deno.ChildProcess;
  readonly #folder: string;

  private constructor(child: Deno.ChildProcess, port: number, folder: string) {
    this.#child = child;
    this.port = port;
    this.#folder = folder;
  }

  /** Starts one, with a limit on its heap if that is given. */
  static async start(kind: "bare" | "gateway", heapMb?: number): Promise<Side> {
    const folder = await Deno.realPath(await Deno.makeTempDir());
    const flags = `--v8-flags=--expose-gc${heapMb === undefined ? "" : `,--max-old-space-size=${heapMb}`}`;
    const rights = ["--allow-net=127.0.0.1", `--allow-read=${folder}`, `--allow-write=${folder}`];
    const file = kind === "bare" ? [] : [`${folder}/rooms.db`];
    const args = ["run", "--quiet", flags, ...rights, import.meta.resolve("./server.ts"), ...file];
    const child = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped", env: { NO_COLOR: "1" } })
      .spawn();
    const reader = child.stdout.getReader();
    const port = Number(new TextDecoder().decode((await reader.read()).value));
    await reader.cancel();
    return new Side(child, port, folder);
  }

  /** What the process has used; after a garbage collection if that is asked for. */
  async usage(query: "" | "?gc" = ""): Promise<{ rssBytes: number; cpuMs: number }> {
    return await (await fetch(`http://127.0.0.1:${this.port}/usage${query}`)).json();
  }

  /** Replaces the gateway with one whose logins queue, so that all of its pages reconnect. */
  async deploy(loginsPerSecond: number): Promise<void> {
    await (await fetch(`http://127.0.0.1:${this.port}/deploy?${loginsPerSecond}`)).text();
  }

  /**
   * Opens a socket, which answers pings. With `parts` it sends receipts, as a page does. Rejects if it is closed before
   * it is ready.
   */
  open(receive?: (frame: ServerFrame, peer: Peer) => void, parts?: 1): Promise<Peer> {
    const socket = new WebSocket(`ws://127.0.0.1:${this.port}/`, "cinema.1");
    const peer: Peer = { socket, write: (frame) => socket.send(JSON.stringify(frame)) };
    return new Promise((resolve, reject) => {
      socket.onopen = () => peer.write({ op: "hello", parts });
      socket.onclose = () => reject(new Error("The socket was refused"));
      let begun = "";
      socket.onmessage = ({ data }) => {
        if (data === RECEIPT) return;
        if (data[0] === PART) {
          begun += data.slice(1);
          return socket.send(RECEIPT);
        }
        const frame: ServerFrame = JSON.parse(data[0] === LAST_PART ? begun + data.slice(1) : data);
        if (data[0] === LAST_PART) begun = "";
        if (frame.ready) resolve(peer);
        else if (frame.ping) peer.write({ op: "pong" });
        else receive?.(frame, peer);
      };
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child.stdin.close();
    await this.#child.status;
    await Deno.remove(this.#folder, { recursive: true });
  }
}
