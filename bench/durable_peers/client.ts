/**
 * HTTP/1.1 with keep-alive on bare sockets. `fetch` would take more of the cores than some of the servers do.
 *
 * @module
 */

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Posts JSON in ASCII to a port of the loopback interface, with a connection for each request in flight. */
export class Client implements Disposable {
  readonly #port: number;
  readonly #all = new Set<Deno.Conn>();
  readonly #idle: { readonly conn: Deno.Conn; readonly buffer: Uint8Array }[] = [];
  #isClosed = false;

  constructor(port: number) {
    this.#port = port;
  }

  /** Resolves with the answer's JSON. Rejects unless its status is a success. */
  async post(path: string, value: unknown): Promise<unknown> {
    if (this.#isClosed) throw new Error(`Cannot post to ${path}: the client is closed`);
    const { conn, buffer } = this.#idle.pop() ?? { conn: await this.#connect(), buffer: new Uint8Array(4_096) };
    const body = JSON.stringify(value);
    const headers = `host: 127.0.0.1\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`;
    const request = encoder.encode(`POST ${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
    for (let sent = 0; sent < request.length;) sent += await conn.write(request.subarray(sent));

    let text = "";
    let answer: string | undefined;
    while ((answer = bodyOf(text)) === undefined) {
      const count = await conn.read(buffer);
      if (count === null) throw new Error(`Cannot post to ${path}: the server has closed the connection`);
      text += decoder.decode(buffer.subarray(0, count));
    }
    this.#idle.push({ conn, buffer });
    if (!text.startsWith("HTTP/1.1 2")) throw new Error(`Cannot post to ${path}: ${text}`);
    return JSON.parse(answer);
  }

  /** Closes the connections, which fails the requests in flight. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const conn of this.#all) conn.close();
    this.#all.clear();
  }

  async #connect(): Promise<Deno.Conn> {
    const conn = await Deno.connect({ hostname: "127.0.0.1", port: this.#port });
    conn.setNoDelay(true);
    this.#all.add(conn);
    return conn;
  }
}

/** The body of a response, once all of it has arrived. */
function bodyOf(text: string): string | undefined {
  const start = text.indexOf("\r\n\r\n") + 4;
  if (start < 4) return undefined;
  const length = /content-length: *(\d+)/i.exec(text)?.[1];
  if (length === undefined) throw new Error(`Cannot read a response without a content-length: ${text}`);
  return text.length - start >= Number(length) ? text.slice(start) : undefined;
}
