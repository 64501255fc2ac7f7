/**
 * People sign up, and confirm their address with a link in an e-mail. The server may be down for days in between.
 *
 * Run it, sign up, and open the link that it prints:
 *
 *     deno run --allow-net --allow-read=data --allow-write=data examples/signup/main.ts
 *     curl -X POST localhost:8000/sign-ups -d ada@example.com
 *
 * @module
 */

import { AskTimeoutError, Rejection } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { exitIfPortInUse } from "../support/port_in_use.ts";
import { closeServer, listenForStop } from "../support/stopping.ts";
import { signUpWorkflow } from "./sign_up.ts";

const [port = "8000", path = "data/sign_ups.db"] = Deno.args;
exitIfPortInUse(Number(port));

await using entities = await Entities.open(path);
const stopSignal = listenForStop();
const SignUps = signUpWorkflow((address, text) => {
  console.log(`A mail to ${address}: ${text}`);
  return Promise.resolve();
});
entities.host(SignUps);

async function serve(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  const [, place, secret = ""] = pathname.split("/");
  if (request.method === "POST" && place === "sign-ups") {
    const address = await request.text();
    if (!/^[^@\s]+@[^@\s]+$/.test(address) || address.length > 254) {
      return new Response("No address\n", { status: 400 });
    }
    await entities.at(SignUps, crypto.randomUUID()).start(address);
    return new Response("Please look into your mails\n", { status: 202 });
  }
  if (place !== "confirm" || !/^[\w-]{36}$/.test(secret)) return new Response("Not found\n", { status: 404 });
  const signUp = entities.at(SignUps, secret);
  // Mail scanners probe links with HEAD, which must not count as a click.
  if (request.method === "HEAD") {
    const { kind } = await signUp.status({ timeout: 10_000 });
    return new Response(null, { status: kind === "none" || kind === "undone" ? 410 : 200 });
  }
  try {
    await signUp.send({ type: "click" });
  } catch (error) {
    // The workflow does not exist, or has ended, perhaps because of an earlier click.
    if (!(error instanceof Rejection)) throw error;
    if ((await signUp.status({ timeout: 10_000 })).kind !== "done") {
      return new Response("This link is not valid any more\n", { status: 410 });
    }
  }
  // Without a timeout, this request would wait for as long as the workflow is held, or retries a mail.
  return new Response(`${await signUp.result({ timeout: 10_000 })}\n`);
}

/** Repeating a click is safe, so a request that has timed out invites a retry. */
function answerTimeout(error: unknown): Response {
  if (!(error instanceof AskTimeoutError)) throw error;
  console.error(`Answered 503: ${error.message}`);
  return new Response("This takes longer than usual. Please try again\n", { status: 503 });
}

const onListen = ({ port }: Deno.NetAddr) =>
  console.log(`Sign up on port ${port}: curl -X POST localhost:${port}/sign-ups -d ada@example.com`);
const server = Deno.serve(
  { hostname: "127.0.0.1", port: Number(port), onListen },
  (request) => serve(request).catch(answerTimeout),
);

await stopSignal;
await closeServer(server);
await entities.close();
Deno.exit();
