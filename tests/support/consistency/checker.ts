/**
 * Checks a history of `workload.ts` for linearizability and balance.
 *
 * The final log of an actor proposes an order of its operations. The history is linearizable if a sequential model
 * gives every reply in that order, and no operation stands after one that started when it had already ended.
 *
 * @module
 */

import { type Contents, INITIAL, type Operation, type Projected, type Result, type Target } from "./workload.ts";

/** An actor as it was read when all faults had healed. */
export interface Final extends Target {
  readonly contents: Result<Contents>;
}

/** An operation in the proposed order. A write is placed at the version it created, and a read at its version + 0.5. */
interface Placed {
  readonly operation: Operation;
  readonly place: number;
}

/** Returns a sentence for each anomaly. */
export function check(history: readonly Operation[], finals: readonly Final[]): string[] {
  const problems: string[] = [];
  const operations = [...history, ...history.flatMap(creditOf)];
  const accounts: Contents[] = [];
  for (const { kind, key, contents } of finals) {
    if (typeof contents === "string") return [...problems, `${kind} ${key}: it cannot be read in the end`];
    const own = operations.filter((operation) => operation.kind === kind && operation.key === key);
    for (const problem of checkActor(own, contents)) problems.push(`${kind} ${key}: ${problem}`);
    if (kind === "account") accounts.push(contents);
  }
  return [...problems, ...checkBalance(accounts)];
}

/** Returns a sentence for each tell that overtook an earlier one between the same two accounts. */
export function* checkTellOrder(history: readonly Operation[], finals: readonly Final[]): Generator<string> {
  const logs = logsOf(finals, "account");
  const debitedAt = new Map(logs.values().flatMap((log) => log.map((id, at) => [id, at])));
  const senders = new Map(
    history.flatMap(({ key, message }) =>
      message.type === "transfer" && message.afterMs === undefined ? [[message.id, key]] : []
    ),
  );
  for (const log of logs.values()) {
    const last = new Map<string, number>();
    for (const id of log.map((credit) => -credit).filter((id) => senders.has(id) && debitedAt.has(id))) {
      const before = last.get(senders.get(id)!) ?? id;
      if (debitedAt.get(before)! > debitedAt.get(id)!) yield `transfer ${before} was credited before the earlier ${id}`;
      last.set(senders.get(id)!, id);
    }
  }
}

/**
 * Compares what a projection got with the logs of the counters: all events and no others, in order within each batch,
 * and each under one uid. `mayBeLost` has the operations that a failover may have undone.
 */
export function* checkProjected(
  batches: readonly (readonly Projected[])[],
  finals: readonly Final[],
  mayBeLost: ReadonlySet<number>,
): Generator<string> {
  const places = new Map(logsOf(finals, "counter").values().flatMap((log) => log.map((id, at) => [id, at])));
  const events = batches.flat();
  const byId = Map.groupBy(events, ({ id }) => id);
  for (const id of places.keys()) if (!byId.has(id)) yield `add ${id} was never projected`;
  for (const [id, copies] of byId) {
    if (mayBeLost.has(id)) continue;
    if (!places.has(id)) yield `add ${id} was projected, and is not stored`;
    if (new Set(copies.flatMap(({ uid }) => uid ?? [])).size > 1) yield `add ${id} was projected under several uids`;
  }
  for (const [uid, copies] of Map.groupBy(events, ({ uid }) => uid)) {
    if (uid !== undefined && copies.some(({ id }) => id !== copies[0]!.id)) yield `several events have the uid ${uid}`;
  }
  for (const run of batches.flatMap((batch) => [...Map.groupBy(batch, ({ key }) => key).values()])) {
    if (run.some(({ id }) => mayBeLost.has(id))) continue;
    const first = places.get(run[0]!.id)!;
    if (run.some(({ id }, at) => places.get(id) !== first + at)) {
      yield `the adds ${run.map(({ id }) => id)} came out of order`;
    }
  }
}

function logsOf(finals: readonly Final[], of: Target["kind"]): Map<string, readonly number[]> {
  return new Map(
    finals.flatMap(({ kind, key, contents }) =>
      kind === of && typeof contents !== "string" ? [[key, contents.log]] : []
    ),
  );
}

/** The second half of a transfer, which may happen at any time after the transfer has started. */
function creditOf({ message, startedAt }: Operation): Operation[] {
  if (message.type !== "transfer") return [];
  const credit = { type: "add", id: -message.id, amount: message.amount } as const;
  return [{ kind: "account", key: message.to, message: credit, startedAt, endedAt: Infinity, result: "unknown" }];
}

/** The sequential model: the value after an operation, or undefined where it changes nothing. */
function apply(value: number, { message }: Operation): number | undefined {
  if (message.type === "write") return (message.expected ?? value) === value ? message.value : undefined;
  if (message.type === "transfer") return message.amount <= value ? value - message.amount : undefined;
  return message.type === "add" ? value + message.amount : undefined;
}

function* checkActor(operations: readonly Operation[], { value, log }: Contents): Generator<string> {
  const byId = new Map(operations.map((one) => ["id" in one.message ? one.message.id : undefined, one]));
  const versions = new Map<Operation, number>();
  const values = [INITIAL];
  for (const id of log) {
    const operation = byId.get(id);
    if (operation === undefined) return yield `nobody has asked for change ${id}`;
    if (versions.has(operation)) yield `${nameOf(operation)} was done twice`;
    const next = apply(values.at(-1)!, operation);
    if (next === undefined) return yield `${nameOf(operation)} was done although the value was ${values.at(-1)}`;
    versions.set(operation, values.push(next) - 1);
  }
  if (value !== values.at(-1)) yield `its value is ${value}, and its changes come to ${values.at(-1)}`;

  const order: Placed[] = [];
  for (const operation of operations) {
    const version = versions.get(operation);
    const problem = checkResult(operation, version, values);
    if (problem !== undefined) yield `${nameOf(operation)} ${problem}`;
    else if (version !== undefined) order.push({ operation, place: version });
    else if (typeof operation.result !== "string") order.push({ operation, place: operation.result.version + 0.5 });
  }
  yield* checkRealTime(order);
}

/** Compares what a client was told with the model. `version` is where the log has the operation. */
function checkResult(operation: Operation, version: number | undefined, values: readonly number[]): string | undefined {
  const { result } = operation;
  if (result === "unknown") return undefined;
  const isAcknowledged = result !== "failed" && result.hasChanged;
  if (isAcknowledged && version === undefined) return "was acknowledged, and is lost";
  if (!isAcknowledged && version !== undefined) return "was reported as not done, and was done";
  if (result === "failed") return undefined;
  const fits = result.hasChanged ? version === result.version : apply(result.value, operation) === undefined;
  if (fits && values[result.version] === result.value) return undefined;
  return `was answered from another history: ${result.value} at version ${result.version}`;
}

function* checkRealTime(order: Placed[]): Generator<string> {
  order.sort((a, b) => a.place - b.place || a.operation.startedAt - b.operation.startedAt);
  let latest: Operation | undefined;
  for (const { operation } of order) {
    // An operation whose outcome is unknown may take effect after its client has given up.
    if (latest !== undefined && operation.result !== "unknown" && operation.endedAt < latest.startedAt) {
      yield `${nameOf(latest)} is stale: it started after ${nameOf(operation)} had ended, and comes before it`;
      latest = undefined;
    }
    if (latest === undefined || operation.startedAt > latest.startedAt) latest = operation;
  }
}

function* checkBalance(accounts: readonly Contents[]): Generator<string> {
  const ids = new Set(accounts.flatMap(({ log }) => log));
  for (const id of ids) {
    if (!ids.has(-id)) yield `transfer ${Math.abs(id)} was only ${id > 0 ? "debited" : "credited"}`;
  }
  const total = accounts.reduce((sum, { value }) => sum + value, 0);
  if (total !== INITIAL * accounts.length) yield `the accounts have ${total}, and had ${INITIAL * accounts.length}`;
}

function nameOf({ message, startedAt }: Operation): string {
  return `${message.type}${"id" in message ? ` ${message.id}` : ""} at ${Math.round(startedAt)} ms`;
}
