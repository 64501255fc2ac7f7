import { type ActorRef, type AddrOf, ask, MessageError, type MessagesOf, Rejection } from "@cinema/cinema";
import type { Fleet } from "../world/fleet.ts";
import type { Run } from "../world/run.ts";
import { type Desk, DESK_KINDS, DESK_PROTOCOL } from "./desks.ts";
import type { MessagesHistory } from "./laws.ts";
import { type Ledger, paddingOf, type Receipt } from "./ledger.ts";
import { type Burst, isByClient, isByKey, PATHS, type Route, speedOf } from "./plan.ts";

type DeskRef = ActorRef<MessagesOf<Desk>>;

/** The sending side: sends the bursts of all processes, and records their results in the ledger. */
export class Senders {
  readonly #ledger: Ledger;
  readonly #history: MessagesHistory;
  /** Each process keeps its addresses, so that the order must hold across its bursts. */
  readonly #addresses: Map<string, DeskRef> = new Map();

  constructor(ledger: Ledger, history: MessagesHistory) {
    this.#ledger = ledger;
    this.#history = history;
  }

  async sendBurst(sender: Run, burst: Burst): Promise<void> {
    const addr = await this.#addressOf(sender, burst).catch((error) => this.#history.note(sender.name, `${error}`));
    if (!addr) return;
    if (burst.drafts[0]?.way === "write") return await this.#pipe(sender, burst, addr.writable().getWriter());
    for (const draft of burst.drafts) {
      if (draft.gapMs > 0) await sender.sleep(draft.gapMs);
      this.#send(addr, this.#ledger.send({ burst, draft, sender, channel: addr }));
    }
  }

  /** After the faults, every path must work again, from each process to each other one. */
  async probeAllPaths({ living, setup, sim }: Fleet): Promise<void> {
    const paths = PATHS.filter((path) => path !== "moving name")
      .filter((path) => setup.hasServers || !isByClient(path))
      .filter((path) => setup.entities !== "none" || !isByKey(path));
    const routes = living.flatMap(({ host }) => paths.map((path) => ({ path, to: host, workMs: 0 })));
    await sim.run(Promise.all(living.flatMap((run) => routes.map((route) => this.#probe(run, route)))));
  }

  async #probe(run: Run, route: Route): Promise<void> {
    if (isByClient(route.path) && route.to === run.host) return;
    try {
      this.#history.cover("every path recovers");
      await ask(await this.#addressOf(run, route)).ping();
    } catch (error) {
      this.#history.violate("every path recovers", `${run.name} to ${route.to} by ${route.path}: ${error}`, "members");
    }
  }

  async #addressOf(run: Run, route: Route): Promise<DeskRef> {
    const namesHost = !["group pool", "singleton", "moving name"].includes(route.path);
    const id = `${run.name} ${route.path} ${speedOf(route)} ${namesHost ? route.to : ""}`;
    const known = this.#addresses.get(id);
    if (known !== undefined && (known as Partial<AddrOf<Desk>>).isAlive !== false) return known;
    const addr = await newAddress(run, route);
    if (!route.path.startsWith("new")) this.#addresses.set(id, addr);
    return addr;
  }

  async #send(addr: DeskRef, receipt: Receipt): Promise<void> {
    const { draft: { way, timeout, abortMs, replyBytes = 8 }, sender, id } = receipt;
    const abort = new AbortController();
    if (abortMs !== undefined) sender.sleep(abortMs).then(() => abort.abort());
    const options = { timeout, signal: abortMs === undefined ? undefined : abort.signal };
    try {
      if (way === "trySend") return this.#ledger.settle(receipt, addr.trySend(noteOf(receipt)));
      if (way === "doSend") return this.#ledger.settle(receipt, await addr.doSend(noteOf(receipt), options));
      const reply = await addr.send(noteOf(receipt), options);
      this.#history.cover("a reply is the ask's own");
      if (reply !== paddingOf(id, replyBytes)) this.#history.violate("a reply is the ask's own", `#${id}`, `#${id}`);
      this.#ledger.settle(receipt, "answered");
    } catch (error) {
      const result = error === abort.signal.reason ? "cancelled" : resultOf(error);
      this.#history.cover("an error has an outcome");
      if (result !== undefined) this.#ledger.settle(receipt, result, error);
      else this.#history.violate("an error has an outcome", `#${id}: ${(error as Error).stack}`, `#${id}`);
    }
  }

  async #pipe(sender: Run, burst: Burst, writer: WritableStreamDefaultWriter<MessagesOf<Desk>>): Promise<void> {
    const isClosed = writer.closed.then(() => true, () => false);
    const chunks: Receipt[] = [];
    for (const draft of burst.drafts) {
      if (draft.gapMs > 0) await sender.sleep(draft.gapMs);
      const chunk = this.#ledger.send({ burst, draft, sender, channel: writer });
      chunks.push(chunk);
      const isWritten = await writer.write(noteOf(chunk)).then(() => true, () => false);
      this.#ledger.settle(chunk, "piped");
      if (!isWritten) return;
    }
    writer.close().catch(() => "`closed` rejects too");
    if (!await isClosed) return;
    // Once a pipe has closed, each of its chunks counts as sent.
    for (const chunk of chunks) chunk.result = "sent";
  }
}

function newAddress(run: Run, route: Route): DeskRef | Promise<DeskRef> {
  const { path, to } = route;
  const speed = speedOf(route);
  const endpoint = isByClient(path) ? run.clients.get(to) : run.cluster;
  if (endpoint === undefined) throw new Error(`${run.name} has no client of ${to}`);
  switch (path) {
    case "name":
    case "client":
      return endpoint.remoteAddr(`${speed}-${to}`, DESK_PROTOCOL);
    case "sent address":
    case "client address":
      return ask(endpoint.remoteAddr(`${speed}-${to}`, DESK_PROTOCOL)).address();
    case "new name":
    case "new pool": {
      const name = `desk-${run.dice.below(2 ** 30)}`;
      return ask(endpoint.remoteAddr(`${speed}-${to}`, DESK_PROTOCOL)).register({ name, isPool: path === "new pool" })
        .then(() => endpoint.remoteAddr(name, DESK_PROTOCOL));
    }
    case "moving name":
      return run.cluster.remoteAddr("moving", DESK_PROTOCOL);
    case "group pool":
      return run.cluster.pool(speed, DESK_PROTOCOL);
    case "group key":
      return run.cluster.remoteAddr(speed, DESK_PROTOCOL, { key: to });
    case "key":
      return run.entities!.at(DESK_KINDS[speed], to);
    case "singleton":
      return run.entities!.at(DESK_KINDS[speed], "singleton");
  }
}

function noteOf({ id, draft: { bytes } }: Receipt) {
  return { type: "note", id, padding: paddingOf(id, bytes) } as const;
}

/** What an error of a send says about its message, if anything. */
function resultOf(error: unknown): string | undefined {
  if (error instanceof Rejection) return "answered";
  if (error instanceof MessageError) return error.outcome;
  return (error as Error).name === "SystemClosedError" ? "not-delivered" : undefined;
}
