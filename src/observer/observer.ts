/**
 * The HTTP handler that serves the observer page and its data.
 * @module
 */

import type { ActorSystem } from "../../mod.ts";
import { durableStoresOf, type Entities } from "../entities/spi.ts";
import { backgroundClock, type Clock, ignore, Inspection, LagMeter, refuseUnknown, systemClock } from "../actor/spi.ts";
import type { ClusterEvent, ClusterNode } from "../../cluster/mod.ts";
import { Access, type ObserverRequestInfo } from "./access.ts";
import { Broadcast, eventOf } from "./broadcast.ts";
import { ClusterView } from "./cluster_view.ts";
import { DurableStoresView } from "./durable_view.ts";
import { ASSETS } from "./gen/assets.ts";
import { History } from "./history.ts";
import { RETRY_AFTER_S, STORED_URL_CHARS_MAX, URL_CHARS_MAX } from "./limits.ts";
import { OtherNodes } from "./other_nodes.ts";
import { PROMETHEUS_TYPE, PrometheusText } from "./prometheus.ts";
import { answer, json, redirect, text } from "./responses.ts";
import { isMountPoint, PAGE, type Route, routeOf, wantsPage } from "./routes.ts";
import { Sampler } from "./sampler.ts";
import { ShardsView } from "./shards_view.ts";
import { nameText } from "./shown_text.ts";
import type { ObserverEnd } from "./state.ts";
import { Inventory, REPORT_ROUTE } from "./stored/inventory.ts";
import { Disclosure } from "./stored/disclosure.ts";
import { isStoredRoute, REPAIR_ROUTE, StoredRoutes } from "./stored/routes.ts";
import { stateWithoutKeys } from "./stored/without_keys.ts";
import { Troubles } from "./troubles.ts";

/** Options for {@linkcode observer}. */
export interface ObserverOptions {
  /**
   * This process's cluster node, such as `entities.node`. If set, the dashboard also shows the cluster.
   *
   * Create an observer on every node. The page gets the actors, kinds and projections of other nodes from their
   * observers, and lists the nodes that it cannot reach. Only the options of the observer that serves the page decide
   * what is allowed. A node that is down stays on the page until other nodes have taken over its shards and names.
   *
   * @default {none; `entities.node` in `serveObserver`}
   */
  readonly cluster?: ClusterNode | Pick<ClusterNode, "~peers" | "id" | "addr" | "members" | "events"> | undefined;
  /**
   * A secret of at least 16 random characters that grants access from anywhere. Use TLS, or the token is sent in clear
   * text. Without a token, only requests from this machine for `/metrics` are answered.
   *
   * @default {none; a random token in `serveObserver`}
   */
  readonly token?: string | undefined;
  /**
   * Whether anyone with the token may start and rerun workflows, send messages to them and to actors, backfill
   * schedules, pause queues, and export the store. No schema checks these inputs and messages. Needs a `token`. The
   * export is refused if `data` is `false` or `hide` is set.
   *
   * @default {false}
   *
   * @example
   * ```ts
   * import { Entities, workflow } from "@cinema/cinema/durable";
   * import { observer } from "@cinema/cinema/observer";
   * import { assertEquals } from "@std/assert";
   *
   * const Greetings = workflow("greeting", async (name: string) => `Hello, ${name}!`);
   * await using entities = await Entities.open();
   * entities.host(Greetings);
   *
   * const token = crypto.randomUUID();
   * using page = observer(entities.system, { token, admin: true });
   * await page(
   *   new Request("http://localhost/repair.json", {
   *     method: "POST",
   *     headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
   *     body: JSON.stringify({ action: "start", kind: "greeting", key: "1", input: "Ada" }),
   *   }),
   * );
   * assertEquals(await entities.at(Greetings, "1").result(), "Hello, Ada!");
   * ```
   */
  readonly admin?: boolean | undefined;
  /**
   * Whether anyone with the token may make repairs, such as retrying, skipping or cancelling. Needs a `token`.
   *
   * Each action emits the event `"repaired"` on the node that serves the page. The event names the type of a message,
   * but never contains a message or an input.
   *
   * @default {the value of `admin`; true in `serveObserver`}
   */
  readonly control?: boolean | undefined;
  /**
   * Whether to show stored data: inputs, results, tags, meta, states, events and messages. Needs a `token`.
   *
   * Either `data` or `control` also allows listing and counting what is stored, and reading the keys and errors of what
   * is in trouble, schedules, histories with full errors and stacks, and the types of an actor's events and messages.
   *
   * @default {the value of `admin`; true in `serveObserver`}
   */
  readonly data?: boolean | undefined;
  /**
   * The fields of stored data whose values are never shown, at any depth. A string matches a whole name in any letter
   * case, and a regular expression matches as written. A path such as `"payment.card"` is refused.
   *
   * The list also applies to `[name, value]` and `{ name, value }` pairs, and to the names of tags, meta, steps and
   * collections. With it, the groups of queues are not shown, because their names may come from a hidden field.
   *
   * It does not look into strings, such as keys, JSON that you store as text, or errors. The text of an error includes
   * the `status`, `code`, `error` and `message` of a thrown object.
   *
   * @default {[]}
   */
  readonly hide?: readonly (string | RegExp)[] | undefined;
  /**
   * The system's name on the dashboard.
   *
   * @default {the id of the node, or "Actor system"}
   */
  readonly name?: string;
  /**
   * Whether to record the main metrics and shard moves while nobody watches, so that a newly opened dashboard has them.
   * The timers do not keep the process alive, and stop with the observer or the system.
   *
   * @default {true, unless there is a `clock`}
   */
  readonly history?: boolean;
  /**
   * Whether observers on other nodes of the cluster may show this system. Their access control applies in that case.
   *
   * @default {true}
   */
  readonly share?: boolean;
  /**
   * The clock that the dashboard uses, such as a `ManualClock` in a test.
   *
   * @default {systemClock}
   */
  readonly clock?: Clock;
}

/** A handler for `Deno.serve`, or for any server that uses `Request` and `Response`. */
export interface Observer extends Disposable {
  /**
   * Serves the page or its data. `info` is the second argument that `Deno.serve` passes to its handler. If you call the
   * observer from a handler of your own, pass both arguments on.
   */
  (request: Request, info?: ObserverRequestInfo): Promise<Response>;
  /** Ends all event streams, repairs and exports, and stops recording. */
  [Symbol.dispose](): void;
}

/** The names of {@linkcode ObserverOptions}. */
export const KNOWN_OPTIONS: Parameters<typeof refuseUnknown>[0] = {
  call: "observer()",
  names: ["cluster", "token", "admin", "control", "data", "hide", "name", "history", "share", "clock"],
  instead: { hidden: "hide", redact: "hide", mask: "hide" },
};

/** The data of the last event of a stream. */
type EndReason = ObserverEnd["reason"];

/**
 * Creates an HTTP handler for a live page that shows a system's actors, durable actors, workflows and cluster. It is
 * read-only unless `control` or `admin` is set. Use it to mount the page in your own server; {@linkcode serveObserver}
 * is simpler for local use.
 *
 * Without a token, only requests from this machine for `/metrics` are answered. With a token, send
 * `Authorization: Bearer <token>`, or open the page once with `?token=<token>`, which sets a cookie.
 *
 * The handler uses only the last path segment, so it can be mounted under any prefix. `/` is the page, and `/state` is
 * its data as JSON ({@linkcode ObserverState}). `/events` sends that state every second as the server-sent event
 * `state`, and finally `end` ({@linkcode ObserverEnd}). `/history` has the key metrics of the last two minutes
 * ({@linkcode HistorySample}), and `/metrics` is for Prometheus. With `?node=<id>`, the page, `/state` and `/history`
 * show another node that has an observer. The routes that end in `.json` list, read and repair what is stored.
 *
 * Stored data is shown only with `data`, and the errors of workflows and durable actors only with `data` or `control`.
 * Other errors and the ids of live actors, which contain their keys, are always shown, so keep secrets out of both.
 *
 * Dispose of the observer before shutting down the HTTP server, which would wait for the open event streams. The
 * streams also end when the system does.
 *
 * An open page costs a few ms per second, however many actors exist. Without viewers, the observer only records dead
 * letters, failures and the history.
 *
 * @param system The system to show, such as `entities.system`.
 * @param options Access control, and the cluster node.
 * @returns A disposable function from `Request` to `Response`.
 * @throws {RangeError} If the token has fewer than 16 or more than 1,000 characters.
 * @throws {TypeError} If the token contains spaces, or characters other than printable ASCII, or `admin`, `control` or
 * `data` is set without a token, or an option is unknown.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MethodActor } from "@cinema/cinema";
 * import { observer, type ObserverState } from "@cinema/cinema/observer";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * await ask(system.spawn(() => new Greeter(), { name: "greeter" })).greet();
 *
 * const token = crypto.randomUUID();
 * const page = observer(system, { name: "greetings", token });
 * await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, page);
 * using _streams = page; // ends before the server, which would wait for open event streams
 * const headers = { authorization: `Bearer ${token}` };
 * const state: ObserverState = await (await fetch(`http://127.0.0.1:${server.addr.port}/state`, { headers })).json();
 * assertEquals(state.system.name, "greetings");
 * assertEquals(state.actors.map(({ id, handled }) => `${id} ${handled}`), ["/greeter 1"]);
 * ```
 */
export function observer(system: ActorSystem, options?: ObserverOptions): Observer {
  const server = new ObserverServer(system, options ?? {});
  const handle = (request: Request, info?: ObserverRequestInfo) => server.handle(request, info);
  return Object.assign(handle, { [Symbol.dispose]: () => server.end("observer") });
}

/** Implements {@linkcode Observer}. */
class ObserverServer {
  readonly #access: Access;
  readonly #sampler: Sampler;
  readonly #broadcast: Broadcast;
  readonly #listening: Disposable;
  readonly #durable: DurableStoresView;
  readonly #history: History;
  readonly #prometheus: PrometheusText;
  readonly #nodeId: string | undefined;
  readonly #shards: ShardsView | undefined;
  readonly #otherNodes: OtherNodes | undefined;
  readonly #stored: StoredRoutes;
  /** Removes from the JSON of a state what this observer's viewers may not see. */
  readonly #screen: (json: string) => string;
  /** The state that was broadcast last, before it was screened. */
  #latest = "";
  #clusterEvents: ReadableStreamDefaultReader<ClusterEvent> | undefined;
  #ended: EndReason | undefined;

  constructor(system: ActorSystem, options: ObserverOptions) {
    const cluster = options.cluster as ClusterNode | undefined;
    const { token, name = cluster?.id ?? "Actor system", clock = systemClock } = options;
    this.#access = new Access(token);
    const admin = isSwitchedOn(options, "admin", false);
    const control = isSwitchedOn(options, "control", admin);
    const disclosure = new Disclosure(isSwitchedOn(options, "data", admin), options.hide ?? []);
    refuseUnknown(KNOWN_OPTIONS, options);
    this.#screen = control || disclosure.isOn ? (json) => json : stateWithoutKeys;
    const inspection = new Inspection(system);
    const troubles = new Troubles(() => this.end("system"), (id) => this.#durable.isDurable(id));
    const lag = new LagMeter(clock);
    const view = cluster && new ClusterView(cluster, clock);
    const stores = durableStoresOf<Entities>(system);
    const durable = this.#durable = new DurableStoresView(stores, clock);
    const shards = this.#shards = cluster && new ShardsView(stores, clock);
    const sources = { inspection, troubles, cluster: view, clock };
    const history = this.#history = new History({
      ...sources,
      clock: options.clock ?? backgroundClock,
      sockets: () => durable.gateway?.sockets,
      sampled: () => shards?.keepUp(),
    });
    const take = () => lag.isRunning ? lag.take() : history.samples.at(-1)?.lagMs ?? 0;
    this.#sampler = new Sampler({ ...sources, name: nameText(name), lag: { take }, durable, shards });
    const storeTroubles = durable.troubleCounts;
    this.#prometheus = new PrometheusText({ ...sources, history, stores, storeTroubles, node: cluster });
    this.#broadcast = new Broadcast({
      clock,
      next: () => {
        this.#latest = this.#sampler.look();
        return this.#screen(this.#latest);
      },
      watched: (isWatched) => isWatched ? lag.start() : lag.stop(),
    });
    if (cluster !== undefined) {
      this.#clusterEvents = cluster.events.getReader();
      this.#followCluster(this.#clusterEvents, troubles, view!);
    }
    const show = (route: string): string | null => {
      if (route === REPORT_ROUTE) return JSON.stringify(inventory.own);
      return isJsonRoute(route) ? this.#jsonOf(route) : null;
    };
    this.#nodeId = cluster?.id;
    this.#otherNodes = cluster && new OtherNodes(cluster, options.share === false ? undefined : show);
    const inventory = new Inventory(stores, this.#otherNodes, clock);
    this.#stored = new StoredRoutes({ inventory, stores, disclosure, admin, control, clock });
    // A test that runs its clock until no timer is left would never end with a history.
    if (options.history ?? options.clock === undefined) history.start();
    this.#listening = inspection.listenForTroubles(troubles);
  }

  async handle(request: Request, info: ObserverRequestInfo | undefined): Promise<Response> {
    const { method } = request;
    const route = routeOf(request);
    if (route?.segment === REPAIR_ROUTE) {
      if (method !== "POST") return text(405, "Only POST is allowed", { allow: "POST" });
    } else if (method !== "GET" && method !== "HEAD") {
      return text(405, "Only GET and HEAD are allowed", { allow: "GET, HEAD" });
    }
    if (route === undefined) return text(400, "The request's URL is invalid");
    const urlCharsMax = isStoredRoute(route.segment) ? STORED_URL_CHARS_MAX : URL_CHARS_MAX;
    if (request.url.length > urlCharsMax) return text(414, "The URL is too long");
    const response = await this.#access.refusal(request, route, info) ?? await this.#show(request, route);
    if (method !== "HEAD" || response.body === null) return response;
    return new Response(null, response);
  }

  end(why: EndReason): void {
    // After the system ends, its final state is served until the observer is disposed of.
    if (this.#ended === "observer" || this.#ended === why) return;
    this.#ended = why;
    this.#history.stop();
    this.#broadcast.end(endOf(why));
    if (why === "system") return;
    this.#listening[Symbol.dispose]();
    this.#stored[Symbol.dispose]();
    this.#durable[Symbol.dispose]();
    this.#shards?.[Symbol.dispose]();
    this.#otherNodes?.[Symbol.dispose]();
    this.#clusterEvents?.cancel().catch(ignore("The stream is being discarded"));
  }

  #show(request: Request, route: Route): Response | Promise<Response> {
    const { segment, url } = route;
    if (this.#ended === "observer") return text(503, "The observer has ended");
    if (isStoredRoute(segment)) return this.#stored.answer(request, route);
    if (isJsonRoute(segment)) {
      const node = url.searchParams.get("node");
      if (node === null || node === this.#nodeId) return json(this.#screen(this.#jsonOf(segment)));
      return this.#otherNodes?.answer(node, segment, this.#screen) ?? text(404, "This process is not in a cluster");
    }
    if (segment === "metrics") {
      return this.#prometheus.make().then((metrics) => answer(200, metrics, { "content-type": PROMETHEUS_TYPE }));
    }
    if (segment === "events") return request.method === "HEAD" ? events(null) : this.#stream();
    const name = segment === "" ? PAGE : segment;
    const asset = Object.hasOwn(ASSETS, name) ? ASSETS[name as keyof typeof ASSETS] : undefined;
    if (asset !== undefined) return answer(200, asset.text, { "content-type": asset.type });
    if (!isMountPoint(segment)) return text(404, "Not found");
    return redirect(`${segment}/${wantsPage(request) ? PAGE : ""}`);
  }

  #jsonOf(route: "state" | "history"): string {
    if (route === "history") return JSON.stringify(this.#history.samples);
    return this.#broadcast.latest === undefined ? this.#sampler.glance() : this.#latest;
  }

  #stream(): Response {
    // Send the `end` event, or the browser would keep reconnecting.
    if (this.#ended !== undefined) {
      return events(eventOf("state", this.#screen(this.#sampler.glance())) + eventOf("end", endOf(this.#ended)));
    }
    const stream = this.#broadcast.open();
    return stream === undefined
      ? text(503, "Too many viewers: try again later", { "retry-after": `${RETRY_AFTER_S}` })
      : events(stream);
  }

  /** Records dead letters, lost names and member status changes, until the node leaves. */
  async #followCluster(
    reader: ReadableStreamDefaultReader<ClusterEvent>,
    troubles: Troubles,
    view: ClusterView,
  ): Promise<void> {
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      const event = next.value;
      if (event.kind === "dead-letter") troubles.lost(event.target, event.message, event.outcome);
      else if (event.kind === "registered") view.found(event.name);
      else if (event.kind === "unregistered" && event.reason === "node-down") view.lost(event.name, event.node);
      else if ("member" in event) {
        view.changed(event.member);
        this.#shards?.expectMoves();
      }
    }
  }
}

/** Without a token, nobody could use what these options allow. */
function isSwitchedOn(options: ObserverOptions, name: "admin" | "control" | "data", byDefault: boolean): boolean {
  const { [name]: isOn = byDefault, token } = options;
  // The text "false" of an environment variable must not switch it on.
  if (typeof isOn !== "boolean") throw new TypeError(`${name} must be true or false, but is of type ${typeof isOn}`);
  if (isOn && token === undefined) {
    throw new TypeError(`Cannot enable ${name} without a token: set the token option, even on localhost`);
  }
  return isOn;
}

function endOf(reason: EndReason): string {
  return JSON.stringify({ reason } satisfies ObserverEnd);
}

function isJsonRoute(segment: string): segment is "state" | "history" {
  return segment === "state" || segment === "history";
}

function events(body: string | ReadableStream<Uint8Array> | null): Response {
  // Turn off proxy buffering, which would delay the events.
  return answer(200, body, { "content-type": "text/event-stream; charset=utf-8", "x-accel-buffering": "no" });
}
