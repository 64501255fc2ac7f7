// Signs in to the observer, reads an event, and posts a repair.

import { deepStrictEqual, match } from "node:assert";
import process from "node:process";

const ops = `http://127.0.0.1:${process.env.PORT}/ops`;
const login = await fetch(`${ops}?token=${process.env.OPS_TOKEN}`, { redirect: "manual" });
const headers = { cookie: login.headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ") };
const page = await fetch(new URL(login.headers.get("location"), ops), { headers: { ...headers, accept: "text/html" } });
deepStrictEqual([page.status, page.url], [200, `${ops}/index.html`]);

const events = await fetch(`${ops}/events`, { headers, signal: AbortSignal.timeout(60_000) });
deepStrictEqual(events.headers.get("content-encoding"), null);
for await (const text of events.body.pipeThrough(new TextDecoderStream())) if (text.includes("event: state")) break;

const repair = await fetch(`${ops}/repair.json`, {
  method: "POST",
  headers: { ...headers, "content-type": "application/json" },
  body: JSON.stringify({ action: "cancel", kind: "refund", key: "observed" }),
});
// It names the workflow, so the body has arrived.
match((await repair.json()).error, /"refund\/observed" has not started/);
console.log("observed");
