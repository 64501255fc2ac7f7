// A provider on loopback that declines everything, and a call of it with each real client.

import { once } from "node:events";
import { createServer } from "node:http";
import { Client as OpenSearch } from "@opensearch-project/opensearch";
import axios from "axios";
import got from "got";
import ky from "ky";
import { ofetch } from "ofetch";
import OpenAI from "openai";
import Stripe from "stripe";

export const KEY = "made-up-provider-key";

async function listen(answer) {
  const server = createServer(answer).listen(0, "127.0.0.1");
  await once(server, "listening");
  return server.address().port;
}

export const port = await listen((request, response) => {
  const isPrice = request.url.startsWith("/v1/prices");
  const price = { object: "price", "unit_amount_decimal": "9.50" };
  response.writeHead(isPrice ? 200 : 402, { "content-type": "application/json" });
  response.end(JSON.stringify(isPrice ? price : { error: { message: "Declined", code: "card_declined" } }));
});
const brokenPort = await listen((request) => request.socket.destroy());

export const stripeAt = (port) => new Stripe(KEY, { host: "127.0.0.1", port, protocol: "http", maxNetworkRetries: 0 });

function callsAt(port, suffix) {
  const url = `http://127.0.0.1:${port}`;
  const headers = { Authorization: `Bearer ${KEY}` };
  return {
    [`axios${suffix}`]: () => axios.post(url, {}, { headers, proxy: false }),
    [`axios over fetch${suffix}`]: () => axios.post(url, {}, { headers, proxy: false, adapter: "fetch" }),
    [`got${suffix}`]: () => got.post(url, { headers, retry: { limit: 0 } }),
    [`ky${suffix}`]: () => ky.post(url, { headers }),
    [`ofetch${suffix}`]: () => ofetch(url, { method: "POST", headers }),
    [`opensearch${suffix}`]: () => new OpenSearch({ node: url, headers, maxRetries: 0 }).info(),
    [`stripe${suffix}`]: () => stripeAt(port).charges.create({}),
    [`openai${suffix}`]: () => new OpenAI({ apiKey: KEY, baseURL: url, maxRetries: 0 }).models.list(),
  };
}

/** Each of them rejects. */
export const CALLS = { ...callsAt(port, ""), ...callsAt(brokenPort, ", cut off") };
