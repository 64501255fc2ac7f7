/**
 * Sends HTTP requests to the port of `server.ts`, and then signals to its process, one at a time. The server answers
 * a signal on the standard input. Prints the Unix times at which they were sent.
 * @module
 */

import { once } from "node:events";
import { connect } from "node:net";
import process from "node:process";

const [port, pid, count] = process.argv.slice(2).map(Number) as [number, number, number];
const socket = connect(port, "127.0.0.1").setNoDelay();
await once(socket, "connect");
const sentAt: number[] = [];
const request = (): Promise<unknown> => new Promise((sent) => socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n", sent));

for (const send of [request, () => process.kill(pid, "SIGTERM")]) {
  for (let n = 0; n < count; n++) {
    // Without a pause, the next request could arrive while the server is still polling.
    await new Promise((resolve) => setTimeout(resolve, 5 + n % 5));
    const answered = once(send === request ? socket : process.stdin, "data");
    await send();
    sentAt.push(Date.now());
    await answered;
  }
}
console.log(JSON.stringify(sentAt));
process.exit();
