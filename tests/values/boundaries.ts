// Every boundary that a value can cross, and the ways in which it departs from the rule.

import type { ActorRef } from "../../mod.ts";
import { CallError } from "../../src/web/browser/mod.ts";
import { ORIGIN } from "../src/web/site.ts";
import { until } from "../support/patience.ts";
import { Clerks, Diaries, type Give, type Job, Jobs, Pages, received, type Take, Vaults, type Way } from "./kinds.ts";
import { boxOf, describe } from "./samples.ts";
import type { Life, Others } from "./world.ts";

/** The sample is refused, with an error that has its path. */
export const REFUSED = "refused";
export const KEPT = "kept";

/** What becomes of a sample or a group: one of the two above, or else the description of what arrives. */
export type Outcomes = Readonly<Record<string, string>>;

/** One crossing. `key` is its own. */
export interface Crossing {
  readonly name: string;
  readonly key: string;
  readonly life: Life;
  readonly others: Others;
}

export interface Boundary {
  /** Runs before a restart. With it, `read` also runs on a store that has imported the export. */
  readonly write?: (crossing: Crossing) => Promise<unknown>;
  /** Describes what has arrived. */
  readonly read: (crossing: Crossing) => Promise<string | undefined>;
  readonly except?: Outcomes;
}

/** The rule. */
export const RULE: Outcomes = { unregistered: REFUSED, invalid: REFUSED };

const FIELDS = { "class with fields": "{sample:{x:1}}" };
const CLASSES_AS_JSON = { ...FIELDS, "class with toJSON": '{sample:"1.50"}' };

/** Where released programs have sent anything that `JSON.stringify` takes. */
const AS_JSON = { ...CLASSES_AS_JSON, "NaN": KEPT, "invalid Date": "{sample:null}", "function": "{}" };

/** A rejection from another process has always arrived, if need be without its detail. */
const REMOTE_DETAIL = { ...AS_JSON, cycle: "undefined" };

/** A cause always arrives with its name and message, and without the fields that cannot be carried. */
const CAUSE = { ...FIELDS, "NaN": KEPT, "unregistered": "undefined", "invalid": "undefined" };

/** Workflows have always kept `NaN`, and flattened classes that have only fields. */
const WORKFLOW = { ...FIELDS, "NaN": KEPT };

/** A page gets no errors and has no registered classes. */
const PAGE = { errors: REFUSED, registered: REFUSED };

/** Where errors are usual, they are left out for a page. */
const PAGE_WITHOUT_ERRORS = { errors: "{}", registered: REFUSED };

/** Plain HTTP gets only JSON. */
const HTTP = { ...PAGE, builtIn: REFUSED };

const vault = ({ life, key }: Crossing) => life.entities.at(Vaults, key);
const diary = ({ life, key }: Crossing) => life.entities.at(Diaries, key);
const job = ({ life, key }: Crossing) => life.entities.at(Jobs, key);
const give = ({ name }: Crossing, way: Way = "reply") => ({ type: "give", name, way } as const);
const take = ({ name }: Crossing) => ({ type: "take", box: boxOf(name) } as const);

const keep = (as: "state" | "row" | "timer" | "tell") => (c: Crossing) =>
  vault(c).send({ type: "keep", name: c.name, as });
const note = (c: Crossing) => diary(c).send({ type: "note", name: c.name });
const start = (way: Job["way"]) => (c: Crossing) => job(c).start({ way, name: c.name });

async function first<T>(items: AsyncIterable<T>, isWanted: (item: T) => boolean = () => true): Promise<T> {
  for await (const item of items) if (isWanted(item)) return item;
  throw new Error("The stream has ended");
}

/** A refusal in a workflow has no caller, and holds it. */
async function unlessHeld<T>(c: Crossing, waiting: Promise<T>): Promise<T> {
  let isOver = false;
  const watching = until(async () => {
    const status = isOver ? undefined : await job(c).status();
    if (status?.kind === "held") throw new Error(status.error);
    return isOver;
  });
  await Promise.race([watching, Promise.allSettled([waiting])]);
  isOver = true;
  await watching;
  return await waiting;
}

/** Waits until a workflow has stored the sample, and is waiting for the question about it. */
async function untilAsking(c: Crossing): Promise<void> {
  await until(async () => {
    const { kind, error, waits } = await job(c).status();
    if (kind === "held") throw new Error(error);
    return JSON.stringify(waits ?? "").includes("give");
  });
}

/** A workflow describes the sample after a replay. */
function replayed(write: (c: Crossing) => Promise<unknown>, except: Outcomes): Boundary {
  return {
    write: (c) => write(c).then(() => untilAsking(c)),
    read: (c) => job(c).ask(give(c)) as Promise<string>,
    except,
  };
}

/** A workflow ends with the sample. */
function ended(way: Way, except: Outcomes): Boundary {
  return {
    write: (c) => start(way)(c).then(() => unlessHeld(c, Promise.allSettled([job(c).result()]))),
    read: async (c) => describe(await received(way, job(c).result())),
    except,
  };
}

/** An answer under an idempotency key, which a duplicate gets from the store. */
function answered(way: Way, except: Outcomes = {}): Boundary {
  const ask = (c: Crossing) =>
    received(way, c.life.entities.at(Vaults, c.key, { idempotencyKey: "once" }).send(give(c, way)));
  return { write: ask, read: async (c) => describe(await ask(c)), except };
}

/** What an actor takes, replies and throws. */
function asked(
  to: string,
  actorOf: (c: Crossing) => ActorRef<Give | Take>,
  except: { reply?: Outcomes; detail?: Outcomes; cause?: Outcomes },
): Record<string, Boundary> {
  const read = (way: Way) => async (c: Crossing) => describe(await received(way, actorOf(c).send(give(c, way))));
  return {
    [`a message to ${to}`]: { read: (c) => actorOf(c).send(take(c)) },
    [`a reply from ${to}`]: { read: read("reply"), except: except.reply ?? {} },
    [`the detail of a rejection from ${to}`]: { read: read("detail"), except: except.detail ?? AS_JSON },
    [`a field of a registered rejection from ${to}`]: { read: read("field"), except: AS_JSON },
    [`the cause of a rejection from ${to}`]: { read: read("cause"), except: except.cause ?? CAUSE },
  };
}

/** A page is told only that the server has failed. The operator hears why. */
function toPage(read: (c: Crossing) => Promise<unknown>, except: Outcomes): Boundary {
  const reason = (c: Crossing) => until(() => c.life.reports.get(c.key));
  return {
    read: (c) =>
      read(c).then(describe, async (error) => {
        throw error instanceof CallError && error.outcome === "failed" ? await reason(c) : error;
      }),
    except,
  };
}

async function post(c: Crossing, way: Way): Promise<unknown> {
  const headers = { "content-type": "application/json" };
  const init = { method: "POST", headers, body: JSON.stringify(give(c, way)) };
  const response = await c.life.api.fetch(new Request(`${ORIGIN}/vault/${encodeURIComponent(c.key)}`, init));
  const { reply, error } = await response.json();
  if (error !== undefined) throw new CallError(error.outcome, error.message, error.detail);
  return reply;
}

function detailOf(error: CallError): unknown {
  if (error.outcome !== "rejected") throw error;
  return error.detail;
}

// deno-lint-ignore no-explicit-any
type Item = any;

const firstChunk = async (items: AsyncIterable<Item>) => (await first(items, ({ type }) => type === "wrote")).chunks[0];

export const BOUNDARIES: Readonly<Record<string, Boundary>> = {
  "a state": { write: keep("state"), read: (c) => vault(c).send({ type: "show" }) },
  "a row": { write: keep("row"), read: (c) => vault(c).send({ type: "show" }) },
  "a timer": { write: keep("timer"), read: (c) => until(() => vault(c).send({ type: "show" })) },
  "a tell": {
    write: keep("tell"),
    read: (c) => until(() => vault({ ...c, key: `told ${c.name}` }).send({ type: "show" })),
  },
  "an event": { write: note, read: (c) => diary(c).send({ type: "show" }) },
  "a followed event": {
    write: note,
    read: async ({ life, key }) => describe((await first<Item>(life.entities.follow(Diaries, key, Pages))).event.box),
  },
  "a projected event": {
    write: note,
    read: ({ life, key }) => Promise.resolve(describe((life.projected.get(key) as Item).box)),
  },
  "an inspected event": {
    write: note,
    read: async ({ life, key }) => describe((await first(life.entities.inspect(Diaries, key).events())).event["box"]),
  },
  "an inspected row": {
    write: keep("row"),
    read: async ({ life, key }) => describe((await first(life.entities.inspect(Vaults, key).rows("rows"))).value),
  },
  "a stored reply": answered("reply"),
  "the detail of a stored rejection": answered("detail", AS_JSON),
  "a field of a stored registered rejection": answered("field", AS_JSON),
  "the cause of a stored rejection": answered("cause", CAUSE),

  "the input of a workflow": replayed(
    (c) => job(c).start({ way: "input", name: c.name, box: boxOf(c.name) }),
    WORKFLOW,
  ),
  "a message to a workflow": replayed((c) => start("message")(c).then(() => job(c).send(take(c))), {}),
  "the result of a step": replayed(start("step"), WORKFLOW),
  "the cause of a step that was given up": replayed(start("given up"), CAUSE),
  "the result of a workflow": ended("reply", WORKFLOW),
  "the detail of a workflow's rejection": ended("detail", AS_JSON),
  "a field of a workflow's registered rejection": ended("field", WORKFLOW),
  "the cause of a workflow's rejection": ended("cause", CAUSE),
  "a reply from a workflow": {
    read: (c) => start("ask")(c).then(() => unlessHeld(c, job(c).ask(give(c)))).then(describe),
    except: WORKFLOW,
  },
  "the output of a step": {
    write: (c) => start("output")(c).then(() => unlessHeld(c, job(c).result())),
    read: (c) => firstChunk(job(c).output()).then(describe),
  },

  // Within a process, the cause is the very object that was thrown.
  ...asked("a durable actor", vault, { cause: { unregistered: KEPT, invalid: KEPT } }),
  ...asked("a durable actor on another node", (c) => c.others.node.at(Vaults, c.key), {}),
  ...asked("an in-memory entity on another node", (c) => c.others.node.at(Clerks, c.key), { reply: { NaN: KEPT } }),
  ...asked("another process", (c) => c.others.process, { detail: REMOTE_DETAIL }),
  ...asked("a thread", (c) => c.others.thread, { detail: REMOTE_DETAIL }),

  "a reply to a page": toPage((c) => c.life.page.at("vault", c.key).send(give(c)), PAGE),
  "an in-memory reply to a page": toPage((c) => c.life.page.at("clerk", c.key).send(give(c)), PAGE),
  "a live reply to a page": toPage((c) => first(c.life.page.at("vault", c.key).live(give(c))), PAGE),
  "an event to a page": toPage(async (c) => {
    await note(c);
    return (await first<Item>(c.life.page.at("diary", c.key).follow())).event.box;
  }, PAGE),
  "the output of a step to a page": toPage(async (c) => {
    await start("output")(c).then(() => unlessHeld(c, job(c).result()));
    return await firstChunk(c.life.page.at("job", c.key).output());
  }, PAGE),
  "the result of a workflow to a page": toPage(async (c) => {
    await start("reply")(c).then(() => unlessHeld(c, job(c).result()));
    return (await first<Item>(c.life.page.at("job", c.key).output())).result;
  }, { ...PAGE_WITHOUT_ERRORS, ...WORKFLOW }),
  "a reply from a workflow to a page": toPage(async (c) => {
    await start("ask")(c);
    return await unlessHeld(c, c.life.page.at("job", c.key).ask(give(c)));
  }, { ...PAGE_WITHOUT_ERRORS, ...WORKFLOW }),
  "the detail of a rejection to a page": toPage(
    (c) => c.life.page.at("clerk", c.key).send(give(c, "detail")).catch(detailOf),
    { ...PAGE_WITHOUT_ERRORS, ...CLASSES_AS_JSON, "NaN": KEPT },
  ),
  "a reply over HTTP": toPage((c) => post(c, "reply"), HTTP),
};
