// Requests and approves a refund with the transport that is named, and requests one over plain HTTP with a cookie.

import { deepStrictEqual } from "node:assert";
import process from "node:process";
import * as cinema from "@cinema/cinema/client";

const url = `http://127.0.0.1:${process.env.PORT}/api`;
if (process.argv[3] === "browser") {
  const { fetch } = globalThis;
  globalThis.fetch = (to, init) => fetch(to, { ...init, headers: { ...init.headers, origin: new URL(url).origin } });
}
const client = cinema.connect(url, "secret", { transport: cinema[process.argv[2]] });
const refund = client.at("refund", crypto.randomUUID());
await refund.start(20, { timeout: 120_000 });
const asked = new Set();
for await (const { kind, isWaiting, shown } of refund.live({ type: "status" })) {
  if (isWaiting) {
    asked.add(shown.text);
    // The second, as from another tab, must not answer the next question.
    for (let n = shown.question === "amount" ? 2 : 1; n > 0; n--) {
      await refund.send({ type: "approve", question: shown.question });
    }
  } else if (kind === "done") {
    deepStrictEqual([...asked], ["Refund 20 euros?", "Pay now?"]);
    console.log(shown.text);
    break;
  }
}
client.close();

const headers = { "cookie": "theme=dark; session=secret", "content-type": "application/json" };
const response = await fetch(`${url}/refund/${crypto.randomUUID()}`, { method: "PUT", headers, body: "5" });
// A strict body parser refuses such a body before the gateway sees it.
if (process.argv[3] === "strict") deepStrictEqual(response.status, 400);
else deepStrictEqual(await response.json(), { reply: true });
