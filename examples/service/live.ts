/**
 * A page that shows the balance of a wallet as it changes, and the gateway that it reads.
 *
 * @module
 */

import type { Entities } from "@cinema/cinema/durable";
import { type Gateway, gateway } from "@cinema/cinema/web";
import { isId } from "./input.ts";
import { Wallets } from "./wallets.ts";

/** What pages may do. For the typed client, remove the return type, so that it is inferred. */
export function liveGateway(entities: Entities, origins: string[]): Gateway<unknown> {
  return gateway(entities, {
    origins,
    // Like the API, this lets everybody read every balance. Find the user here, and check their wallet in `allow`.
    authenticate: () => ({ id: "guest" }),
    kinds: ({ expose, accept }) => ({
      wallet: expose(Wallets, { allow: (_user, key) => isId(key), live: { balance: accept() } }),
    }),
  });
}

/** The page reads server-sent events, so it needs no bundler. */
export function livePage(): Response {
  return new Response(HTML, { headers: { "content-type": "text/html; charset=utf-8" } });
}

const HTML = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>Wallets</title>
<style>
  body { font: 1rem/1.5 system-ui, sans-serif; max-width: 28rem; margin: 3rem auto; padding: 0 1rem; }
  form, label { display: flex; gap: 0.5rem; align-items: center; }
  label, input { flex: 1; min-width: 0; }
  input, button { font: inherit; padding: 0.25rem 0.75rem; }
  output { font-size: 1.5rem; font-variant-numeric: tabular-nums; }
</style>
<h1>Wallets</h1>
<form><label>Wallet <input name="wallet" required></label> <button>Watch</button></form>
<p><output>Connecting…</output></p>
<script type="module">
  const wallet = new URLSearchParams(location.search).get("wallet") ?? "ada";
  document.querySelector("input").value = wallet;
  const output = document.querySelector("output");
  const query = new URLSearchParams({ live: JSON.stringify({ type: "balance" }) });

  function watch() {
    const source = new EventSource("/live/wallet/" + encodeURIComponent(wallet) + "?" + query);
    // A browser gives up after an error status, such as a proxy's during a deployment, so the page retries by itself.
    const retry = (reason) => {
      output.value = reason;
      source.close();
      setTimeout(watch, 1000 + 2000 * Math.random());
    };
    source.addEventListener("message", ({ data }) => output.value = data + " cents");
    source.addEventListener("failure", ({ data }) => retry(JSON.parse(data).message));
    source.addEventListener("error", () => retry("There is no such wallet, or no connection. Trying again…"));
  }
  watch();
</script>
</html>`;
