/**
 * Runs the service on three processes, and replaces each of them under traffic. Then it kills one, and counts what that
 * has lost. It stops a process with SIGTERM, which Windows does not have.
 *
 * @module
 */

import { delay } from "@std/async";
import { kill } from "../support/kill.ts";
import { toLines } from "../support/to_lines.ts";
import type { CartView, OfferView } from "./shop.ts";

interface NodeProcess {
  readonly id: string;
  readonly child: Deno.ChildProcess;
  readonly url: string;
  readonly seed: string;
}

const USERS: readonly string[] = Array.from({ length: 60 }, (_, n) => `user-${n}`);

await using children = new AsyncDisposableStack();
/** The nodes that get requests, as in a load balancer. */
const ready: NodeProcess[] = [];
let requests = 0;

async function start(id: string): Promise<void> {
  // A real service lists the same two or more seeds on every node. Here the ports are random, so a node gets all nodes
  // that run.
  const SEEDS = ready.map(({ seed }) => seed).join();
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "--quiet", "--allow-net", "--allow-env", import.meta.resolve("./main.ts")],
    env: { NODE_ID: id, HOST: "127.0.0.1", PORT: "0", CLUSTER_PORT: "0", SEEDS, QUORUM: "" },
    stdout: "piped",
  }).spawn();
  children.defer(async () => {
    await kill(child);
  });
  const { value: line = "" } = await toLines(child.stdout).getReader().read();
  const [, url, seed] = /serves (\S+) and is a seed at (\S+)/.exec(line) ?? [];
  if (url === undefined || seed === undefined) throw new Error(`${id} did not start`);
  ready.push({ id, child, url, seed });
}

/** Sends a request to the next node, and returns `undefined` if it fails. */
async function request<T>(method: "GET" | "POST", path: string): Promise<T | undefined> {
  try {
    const response = await fetch(ready[requests++ % ready.length]!.url + path, { method });
    const body = await response.json();
    return response.ok ? body : undefined;
  } catch {
    return undefined;
  }
}

/** Repeats a read that fails, as one can just after a kill. */
async function read<T>(path: string): Promise<T> {
  for (let attempt = 0; attempt < 10; attempt++) {
    const body = await request<T>("GET", path);
    if (body !== undefined) return body;
    await delay(200);
  }
  throw new Error(`Cannot read ${path}`);
}

const readCarts = (): Promise<CartView[]> => Promise.all(USERS.map((user) => read<CartView>(`/carts/${user}`)));
const itemsIn = (carts: readonly CartView[]): number => carts.reduce((sum, { items }) => sum + items.length, 0);

async function showNodes(): Promise<void> {
  const carts = await readCarts();
  const offer = await read<OfferView>("/offer");
  for (const { id } of ready) {
    const singleton = offer.node === id ? `, and the offer in round ${offer.round}` : "";
    console.log(`  ${id} has ${carts.filter(({ node }) => node === id).length} carts${singleton}`);
  }
}

const counts = { added: 0, failed: 0, offerResets: 0 };
let lastRound = 0;

/** Adds an item to every cart, and checks that the singleton has not started over. */
async function shop(): Promise<void> {
  const carts = await Promise.all(USERS.map((user) => request<CartView>("POST", `/carts/${user}/tea`)));
  const offer = await request<OfferView>("GET", "/offer");
  counts.added += carts.filter((cart) => cart !== undefined).length;
  counts.failed += [...carts, offer].filter((reply) => reply === undefined).length;
  if (offer === undefined) return;
  if (offer.round < lastRound) counts.offerResets++;
  lastRound = offer.round;
}

let openRequests = Promise.resolve();
let isDeployed = false;

async function keepShopping(): Promise<void> {
  while (!isDeployed) {
    openRequests = shop();
    await openRequests;
    await delay(100);
  }
}

async function deploy(): Promise<void> {
  for (const n of [1, 2, 3]) {
    const old = ready.shift()!;
    await openRequests;
    old.child.kill("SIGTERM");
    await old.child.status;
    await start(`new-${n}`);
    console.log(`  new-${n} has replaced ${old.id}`);
    await delay(1_000);
  }
  isDeployed = true;
}

console.log("Three nodes start");
for (const n of [1, 2, 3]) await start(`old-${n}`);
await delay(1_000); // gossip tells all nodes of the last host
await showNodes();

console.log("A rolling deployment replaces them, while users fill their carts");
await Promise.all([keepShopping(), deploy()]);
await showNodes();
const before = await readCarts();
console.log(`  Items added: ${counts.added}. Items lost: ${counts.added - itemsIn(before)}.`);
console.log(`  Failed requests: ${counts.failed}. Resets of the offer: ${counts.offerResets}.`);

const { node: victim } = await read<OfferView>("/offer");
console.log(`${victim} is killed, so it hands nothing over`);
const [killed] = ready.splice(ready.findIndex(({ id }) => id === victim), 1);
await kill(killed!.child);
await delay(1_000); // the others find its port closed
const after = await readCarts();
await showNodes();
const emptied = before.filter((_, n) => after[n]!.items.length === 0);
const elsewhere = emptied.filter(({ node }) => node !== victim).length;
console.log(`  Carts lost on ${victim}: ${emptied.length - elsewhere}. Carts lost on other nodes: ${elsewhere}.`);
await Promise.all(ready.map(({ child }) => kill(child)));
