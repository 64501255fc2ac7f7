// The bodies of the two responses that `closing.ts` has open while a server closes.

import { setTimeout as delay } from "node:timers/promises";

const download = Promise.withResolvers();

/** Waits until the server has begun to close. The small body comes while the download is being sent. */
export async function bodyOf(name, server) {
  if (name === "again") return "ok";
  console.log(`${name} has arrived`);
  while (server.listening) await delay(10);
  if (name === "small") return await download.promise.then(() => delay(100, "ok"));
  download.resolve();
  return new Uint8Array(Number(name));
}
