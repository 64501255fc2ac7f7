// Runs the CLI in this process, against a sample shop application.

import { assertEquals, assertMatch } from "@std/assert";
import { type CliHost, run } from "../../../src/cli/run.ts";
import { type Observer, observer, type ObserverOptions } from "../../../src/observer/mod.ts";
import { registerClass, Rejection, systemClock } from "../../../mod.ts";
import type { MessagesOf } from "../../../src/actor/actor.ts";
import { ignore } from "../../../src/base/waiting/ignore.ts";
import {
  DurableMethodActor,
  Entities,
  type Entity,
  entity,
  type Workflow,
  workflow,
} from "../../../src/durable/mod.ts";

export const TOKEN = "a-token-for-the-tests";

/** Terminal control sequences that set the title, clear the screen, move the cursor and reverse the text. */
export const HOSTILE = "\x1b]0;x\x07\x9b2J\r\n\u202eevil\u2066";

export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface RunOptions extends Partial<Pick<CliHost, "env" | "signal" | "clock" | "isInteractive">> {
  readonly stdin?: string | Uint8Array | ReadableStream<Uint8Array>;
  readonly columns?: number;
  readonly onError?: (text: string) => void;
}

export type Cinema = typeof cinema;

/** Runs the CLI, and asserts that it prints no unsafe control characters. A string `args` is split at spaces. */
export async function cinema(args: string | readonly string[], options: RunOptions = {}): Promise<Ran> {
  const { stdin = "", columns, onError, ...host } = options;
  const printed = { out: "", err: "" };
  const outlet = (name: "out" | "err") => ({
    columns,
    write(data: string | Uint8Array) {
      printed[name] += typeof data === "string" ? data : new TextDecoder().decode(data);
      if (name === "err") onError?.(printed.err);
      return Promise.resolve();
    },
  });
  const argv = typeof args === "string" ? args.split(" ").filter(Boolean) : args;
  const code = await run(argv, {
    ...{ env: {}, signal: new AbortController().signal, clock: systemClock, ...host },
    stdin: () => stdin instanceof ReadableStream ? stdin : new Blob([stdin as string]).stream(),
    stdout: outlet("out"),
    stderr: outlet("err"),
  });
  const shown = (argv[0] === "backup" && argv[1] === "-" ? "" : printed.out) + printed.err.replaceAll("\r", "");
  assertEquals(shown.match(/(?!\n)[\p{Cc}\p{Bidi_Control}]/gu), null);
  return { code, ...printed };
}

/** Returns a CLI runner with these environment variables. */
export function withEnv(env: Record<string, string>): Cinema {
  return (args, options) => cinema(args, { ...options, env: { ...env, ...options?.env } });
}

/** The output of a command that must succeed. */
export async function ok(running: Promise<Ran>): Promise<string> {
  const { code, out, err } = await running;
  assertEquals(code, 0, err);
  return out;
}

// deno-lint-ignore no-explicit-any
export async function json(running: Promise<Ran>): Promise<any[]> {
  return (await ok(running)).split("\n").slice(0, -1).map((line) => JSON.parse(line));
}

export async function fails(running: Promise<Ran>, error: RegExp, exitCode = 1): Promise<void> {
  const { code, err } = await running;
  assertMatch(err, error);
  assertEquals(code, exitCode, err);
}

export async function tempFolder(): Promise<{ path: string; names(): string[] } & AsyncDisposable> {
  const path = await Deno.makeTempDir();
  return {
    path,
    names: () => [...Deno.readDirSync(path)].map(({ name }) => name).sort(),
    [Symbol.asyncDispose]: () => Deno.remove(path, { recursive: true }),
  };
}

class Money {
  readonly cents: bigint;
  constructor(cents: bigint) {
    this.cents = cents;
  }
}
registerClass("Money", Money, { encode: ({ cents }) => cents, decode: (cents) => new Money(cents) });

interface Order {
  readonly does?: "wait" | "hold" | "refuse" | "price" | "loop";
  readonly echo?: unknown;
  readonly customer?: string;
}

// deno-lint-ignore no-explicit-any
export const Orders: Workflow<any, any, { type: "paid"; by: string }> = workflow("order");

class Account extends DurableMethodActor<{ cents: number; opened: Date }> {
  deposit({ cents }: { cents: number }): number {
    if (cents < 0) throw new Rejection("A deposit must be positive");
    return this.state.cents += cents;
  }
}
export const Accounts: Entity<MessagesOf<Account>> = entity<Account>("account");

/** Hosts the kinds. `bug.isFixed` lets held orders continue. */
export function hostShop(entities: Pick<Entities, "host" | "events">, bug = { isFixed: false }): void {
  // Reading the events keeps held workflows out of the log.
  entities.events.pipeTo(new WritableStream()).catch(ignore("No test needs the events"));
  entities.host(Accounts, () => new Account({ cents: 0, opened: new Date(0) }));
  entities.host(Orders, async (order: Order | undefined, { step, receive }) => {
    const { does, echo } = order ?? {};
    await step("reserve", () => ({ at: new Date(0), stock: new Map([["tea", 2n]]) }), { undo: () => {} });
    if (does === "hold" && !bug.isFixed) throw new Error(`A bug ${HOSTILE}`);
    if (does === "refuse") throw new Rejection("Out of stock");
    if (does === "wait") return (await receive("paid")).by;
    if (does === "price") {
      return await step("price", () => ({ total: new Money(250n), on: Temporal.PlainDate.from("2026-12-25") }));
    }
    if (does === "loop") await Promise.all(Array.from({ length: 1_100 }, (_, i) => step(`part ${i}`, () => i)));
    return await step("echo", () => echo);
  }, { tags: (order?: Order) => ({ customer: order?.customer ?? "nobody" }) });
}

/** A server on a free port of this machine. */
export function serve(handler: Deno.ServeHandler<Deno.NetAddr>): Deno.HttpServer & { url: string } {
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handler);
  return Object.assign(server, { url: `http://127.0.0.1:${server.addr.port}/observer` });
}

export interface Shop extends AsyncDisposable {
  readonly entities: Pick<Entities, "at" | "host" | "schedule">;
  readonly bug: { isFixed: boolean };
  readonly page: Observer;
  readonly url: string;
  readonly cinema: Cinema;
}

/** A running shop with an observer, and the command line for it. */
export async function openShop(where?: string, options: ObserverOptions = { admin: true }): Promise<Shop> {
  const stack = new AsyncDisposableStack();
  const entities = stack.use(await (where === undefined ? Entities.open() : Entities.open(where)));
  const bug = { isFixed: false };
  hostShop(entities, bug);
  const page = observer(entities.system, { token: TOKEN, history: false, ...options });
  const { url } = stack.use(serve(page));
  stack.use(page);
  const cinema = withEnv({ CINEMA_SERVICE: url, CINEMA_TOKEN: TOKEN });
  return { entities, bug, page, url, cinema, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

/** Stores what {@linkcode assertReads} expects. */
export async function fillShop(entities: Pick<Entities, "at">): Promise<void> {
  const orders: [string, Order][] = [
    ["1", { echo: "tea", customer: "ada" }],
    ["2", { does: "wait", customer: "ada" }],
    ["3", { does: "refuse" }],
    [`4${HOSTILE}`, { does: "hold", customer: HOSTILE, echo: { [HOSTILE]: HOSTILE } }],
  ];
  for (const [key, order] of orders) {
    const ref = entities.at(Orders, key);
    await ref.start(order);
    while (await ref.status().then(({ kind, waits }) => kind === "undoing" || (kind === "running" && !waits))) {
      await new Promise((next) => setTimeout(next, 1));
    }
  }
  for (const key of ["ada", "al's", "bob"]) await entities.at(Accounts, key).send({ type: "deposit", cents: 5 });
}

/** Checks the output of `list` and `show`, which must be the same through a service and from either database. */
export async function assertReads(cinema: Cinema): Promise<void> {
  const keys = async (args: string) => (await json(cinema(`list ${args} --json`))).map(({ key }) => key);
  const held = `4${HOSTILE}`;
  assertEquals(await ok(cinema("list")), "KIND     TYPE\naccount  actor\norder    workflow\n");
  assertEquals(await keys("order"), [held, "3", "2", "1"]);
  assertEquals(await keys("order --status done,undone --status held"), [held, "3", "1"]);
  assertEquals(await keys("order --tag customer=ada --status running --since 1h"), ["2"]);
  assertEquals(
    [await keys("order --until 1h"), await keys("order --failing"), await keys("order --paused")],
    [[], [], []],
  );
  assertEquals(await ok(cinema("list order --count --tag customer=ada")), "2\n");
  const first = await cinema("list order --limit 3");
  assertMatch(first.out, /^KEY +STATUS +STARTED +DURATION +DETAILS\n.*\n3 +undone +20\S+Z +\S+s +Out of stock\n/);
  assertEquals(await keys(`order ${/--after=\S+/.exec(first.err)![0]}`), ["1"]);
  assertEquals((await cinema("list order --limit 4")).err, "");
  assertEquals(await keys("account --prefix a"), ["ada", "al's"]);
  assertMatch((await cinema("list account --limit 2")).err, /--after='al'\\''s'\n/);
  assertEquals(await keys("account --after al's"), ["bob"]);
  await fails(cinema("list orders"), /no kind "orders"\. Did you mean order\?/);
  await fails(cinema("list account --status held"), /kind of actor/, 2);

  const shown = await ok(cinema("show order 1"));
  assertMatch(shown, /^Workflow +order\/1\nStatus +done\n[^]*Tags +customer=ada\n.*\nResult +"tea"\n/);
  assertMatch(
    shown,
    /0 +step reserve +done +1 .*\{ at: Date\("1970-01-01T00:00:00.000Z"\), stock: Map \{ "tea" => 2n \} \}/,
  );
  assertMatch(await ok(cinema("show order 2")), /Waiting for +receive paid\n/);
  assertMatch(await ok(cinema(["show", "order", held])), /Status +held\n[^]*A bug \\u001b\]0;x/);
  const [flow] = await json(cinema(["show", "order", held, "--json"]));
  assertEquals([flow.key, flow.status, flow.input.echo], [held, "held", { [HOSTILE]: HOSTILE }]);
  assertEquals(flow.entries[0].result, { at: "1970-01-01T00:00:00.000Z", stock: [["tea", "2"]] });
  assertMatch((await cinema("show order 1 --limit 1")).err, /1 of 2 entries/);
  await fails(cinema("show order 9"), /no workflow "order\/9"/);
  assertMatch(await ok(cinema("show account ada")), /State +\{ cents: 5, opened: Date\("1970/);
  await fails(cinema("show account eve"), /Nothing is stored/);
}
