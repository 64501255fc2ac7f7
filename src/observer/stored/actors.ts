/**
 * The routes that read durable actors. They run no handler.
 * @module
 */

import { compareText, entity, entityIdOf, FAILING_FIRST, timerNameOf } from "../../entities/spi.ts";
import { EXCERPT_CHARS, EXCERPT_ROW_CHARS } from "../limits.ts";
import type { Inventory, ReachedKind } from "./inventory.ts";
import { type Disclosure, HIDDEN, piecesOf } from "./disclosure.ts";
import type { ActorDocument, Excerpt, KeysDocument } from "./documents.ts";
import { quoted, type RequestFields, RouteError, straySpaceIn } from "./query.ts";

/** Keys of each kind that a search in all kinds gives. */
const FOUND_MAX = 10;

/** Reads `keys.json`: a page of the keys of one kind, or the first few of every kind. */
export async function listKeys(inventory: Inventory, query: RequestFields): Promise<KeysDocument> {
  const name = query.text("kind");
  const prefix = query.text("prefix") ?? "";
  const after = query.text("after");
  const read = async (kind: ReachedKind, limit: number, prefixes = [prefix]) => {
    const found = await Promise.all(prefixes.map(async (prefix) => [
      ...await Array.fromAsync(kind.view.entities.keys(kind, { prefix, after, limit })),
      ...kind.type === "actor" ? await keysWithoutState(kind, prefix, inventory) : [],
    ]));
    const keys = [...new Set(found.flat())].filter((key) => after === undefined || compareText(key, after) > 0);
    return keys.sort(compareText).slice(0, limit).map((key) => ({ kind: kind.name, key }));
  };
  const caseHint = prefix.toLowerCase() === prefix.toUpperCase() ? undefined : "The search is case-sensitive.";
  const hintFor = (keys: readonly unknown[]) =>
    keys.length === 0 ? straySpaceIn("prefix", prefix) ?? caseHint : undefined;
  if (name === undefined) {
    const kinds = await inventory.kinds();
    const found = await Promise.all(kinds.map((kind) => read(kind, FOUND_MAX + 1, prefixesIn(kind, prefix))));
    const keys = found.flatMap((ofKind) => ofKind.slice(0, FOUND_MAX));
    const cutKinds = found.flatMap((ofKind) => ofKind[FOUND_MAX]?.kind ?? []);
    return { keys, ...cutKinds.length > 0 && { cutKinds }, hint: hintFor(keys) };
  }
  const { limit } = query;
  const keys = await read(await inventory.kind(name), limit + 1);
  const next = keys.length > limit ? keys[limit - 1]!.key : undefined;
  const page = keys.slice(0, limit);
  const troubled = query.flag("troubled") ? await troubledAmong(page, name, inventory) : undefined;
  return { keys: page, troubled, next, hint: hintFor(keys) };
}

/** The page prints a key after its kind, as in `order/17` or `/order/17`. A key can also begin like that itself. */
function prefixesIn({ name }: ReachedKind, text: string): string[] {
  const lead = [`${name}/`, `/${name}/`].find((lead) => text.startsWith(lead));
  return lead === undefined ? [text] : [text, text.slice(lead.length)];
}

/** The store lists only actors that have a state. Others are found if they are in trouble, or by their whole key. */
async function keysWithoutState({ name, view }: ReachedKind, prefix: string, inventory: Inventory): Promise<string[]> {
  const { troubles } = await inventory.reports.get();
  const keys = troubles.filter(({ kind, key }) => kind === name && key.startsWith(prefix)).map(({ key }) => key);
  if (prefix === "" || prefix.includes("\0")) return keys;
  const entityId = entityIdOf(name, prefix);
  const { timers } = await view.storeOf(entityId).load(entityId);
  return timers.length > 0 ? [...keys, prefix] : keys;
}

async function troubledAmong(
  keys: KeysDocument["keys"],
  kind: string,
  inventory: Inventory,
): Promise<KeysDocument["troubled"]> {
  const { troubles } = await inventory.reports.get();
  const byKey = Map.groupBy(troubles.filter((trouble) => trouble.kind === kind), ({ key }) => key);
  return keys.filter(({ key }) => byKey.has(key)).map(({ key }) => {
    return { key, status: byKey.get(key)!.some(({ source }) => source === "state") ? "held" : "failing" };
  });
}

/** Reads `actor.json`. */
export async function readActor(
  kind: ReachedKind,
  query: RequestFields,
  shown: Disclosure,
): Promise<ActorDocument | Excerpt> {
  const key = query.required("key");
  const actor = kind.view.entities.inspect(entity<{ type: "any" }>(kind.name), key);
  const wanted = query.text("value");
  const { limit } = query;
  // A state can be large, so the node that has it truncates it.
  if (wanted === "state") return await shown.part(wanted, (at) => actor.state(at), query);
  const state = await actor.state({ maxLength: shown.isOn ? EXCERPT_CHARS : 1 });
  const { seq, collections, isLoaded, error } = state;
  const collection = query.text("collection") ?? collections[0]?.name;
  const hasRows = collection !== undefined && shown.isOn && !shown.hides(collection);
  const [, wantedSeq] = /^event (\d+)$/.exec(wanted ?? "") ?? [];
  const firstSeq = Number(wantedSeq ?? query.integer("from") ?? seq - limit + 1);
  if (hasRows && query.rowKey !== undefined) {
    for await (const first of actor.rows(collection, { limit: 1 })) checkAfter(query.rowKey, first.key);
  }
  const [pending, events, rows] = await Promise.all([
    Array.fromAsync(actor.pending({ limit: limit + 1, ...{ [FAILING_FIRST]: true } })),
    Array.fromAsync(actor.events({ after: Math.max(0, firstSeq - 1), limit })),
    hasRows ? Array.fromAsync(actor.rows(collection, { after: query.rowKey, limit: limit + 1 })) : undefined,
  ]);
  const values = new Map<string, unknown>([
    ...pending.map(({ id, message }) => [`pending ${id}`, message] as const),
    ...events.map(({ seq, event }) => [`event ${seq}`, event] as const),
    ...(rows ?? []).map(({ key, value }) => {
      return [`row ${JSON.stringify(key)}`, [key].flat().some((part) => shown.hides(part)) ? HIDDEN : value] as const;
    }),
  ]);
  if (wanted !== undefined) return await shown.part(wanted, piecesOf(values.get(wanted)), query);
  const excerpt = (id: string) => shown.excerpt(id, values.get(id), EXCERPT_ROW_CHARS);
  return {
    kind: kind.name,
    key,
    status: state.kind,
    error,
    isLoaded,
    seq,
    collections,
    hint: state.kind === "none" ? straySpaceIn("key", key) : undefined,
    state: state.kind === "none" ? undefined : shown.screen("state", state),
    pending: pending.slice(0, limit).map(({ id, source, projection, message, at, tries, error }) => {
      const { type } = message;
      const name = timerNameOf(id, type);
      return { id, source, projection, type, name, message: excerpt(`pending ${id}`), at, tries, error };
    }),
    hasMorePending: pending.length > limit || undefined,
    events: events.map(({ seq, at, event }) => ({ seq, at, type: event.type, event: excerpt(`event ${seq}`) })),
    rows: rows?.slice(0, limit).map(({ key }) => ({ key, value: excerpt(`row ${JSON.stringify(key)}`) })),
    next: rows !== undefined && rows.length > limit ? JSON.stringify(rows[limit - 1]!.key) : undefined,
  };
}

/** The types of keys, in the order in which they sort. */
const KEY_TYPES: readonly string[] = ["number", "string", "object"];

/** A key of a type that sorts before all keys of the collection would start the list over. */
function checkAfter(after: unknown, firstKey: unknown): void {
  if (KEY_TYPES.indexOf(typeof after) >= KEY_TYPES.indexOf(typeof firstKey)) return;
  const [type, example] = typeof firstKey === "string" ? ["strings", quoted(`${after}`)] : ["lists", '["a",1]'];
  throw new RouteError(400, `The keys of this collection are ${type}, so "after" must be JSON such as ${example}`);
}
