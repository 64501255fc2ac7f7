/**
 * One shard of a PostgreSQL store: translates store operations into statements, and rows into results.
 * @module
 */

import { PAGE_LENGTH, PAGE_ROWS } from "../../limits.ts";
import type { Batch, PlacedEvent } from "../batch.ts";
import { type JournalKey, journalRange, type ListedRun, type RunCounts, type UnfinishedStatus } from "../runs.ts";
import type { SharedShard, Taken, TakeTerms } from "../shared_store.ts";
import {
  type Claim,
  type Commit,
  type DueTimer,
  type HistoryPage,
  isLastPage,
  type Loaded,
  newClaimId,
  type RecordedEvent,
} from "../store.ts";
import {
  type AnsweredRow,
  keyOf,
  kindOf,
  type StateRow,
  type TellId,
  type TellRow,
  termsFrom,
  type TimerRow,
} from "../turn.ts";
import type { Row } from "./client.ts";
import { EPOCHS_KEPT, type PostgresEngine } from "./engine.ts";
import * as sql from "./statements.ts";

/** Actors whose events are removed in one step. */
const ACTORS_AT_A_TIME = 100;

type Settled = Awaited<ReturnType<SharedShard["settle"]>>;

/** Reads and writes one shard. */
export class PostgresShard implements SharedShard {
  readonly forgets = false;
  readonly name: string;
  readonly id: string;
  readonly #engine: PostgresEngine;

  /** Creates a handle. The shard's row is only added when the shard is first taken. */
  constructor(engine: PostgresEngine, id: string) {
    this.#engine = engine;
    this.name = engine.name;
    this.id = id;
  }

  async take(node: string, { over = -1, version = 0, isNewest = false }: TakeTerms = {}): Promise<Taken> {
    const id = newClaimId();
    for (;;) {
      const [row] = await this.#ask(
        "take the shard",
        sql.TAKE,
        node,
        id,
        over,
        version,
        isNewest ? 2 ** 31 - 1 : version,
      );
      if (row === undefined) {
        await this.#ask("add the shard", sql.ADD_SHARD);
        continue;
      }
      const claim = claimFrom(row);
      if (claim.id === id) return { claim: { ...claim, timeline: `${row[5]}` }, version: Number(row[4]) };
      return { owner: row[3] === null ? undefined : `${row[3]}`, epoch: claim.epoch, version: Number(row[4]) };
    }
  }

  async release({ epoch, id }: Claim): Promise<void> {
    await this.#ask("release the shard", sql.RELEASE, epoch, id);
  }

  commit(claim: Claim, batch: Batch): Promise<Commit> {
    return this.#engine.commit({ shard: this.id, claim, batch });
  }

  async settle(claim: Claim): Promise<Settled> {
    const { endedAt, next } = await this.#endEpoch(claim);
    // After a failover the store may lack confirmed turns, and a new claim would let the caller build on them. It keeps
    // the ended claim instead, so that its next commit stores nothing and reports `went-back`.
    return { endedAt, next: endedAt < claim.position ? claim : next && { ...next, timeline: claim.timeline } };
  }

  async #endEpoch(claim: Claim): Promise<Settled> {
    const id = newClaimId();
    const [row] = await this.#ask("settle a commit", sql.SETTLE, claim.epoch, claim.id, id);
    if (row !== undefined) {
      const next = claimFrom(row);
      return { endedAt: next.position, next };
    }
    const [shard] = await this.#ask("settle a commit", sql.SHARD, claim.epoch);
    // Where the store has forgotten the epoch, it has forgotten the commit, too.
    const endedAt = shard?.[3] === claim.id ? Number(shard[4]) : -1;
    // An earlier attempt may have succeeded although its answer was lost.
    const next = shard?.[1] === id ? claimFrom(shard) : undefined;
    return { endedAt, next };
  }

  async load(stream: string): Promise<Loaded> {
    const rows = await this.#engine.load(stream);
    const states = new Map<unknown, StateRow>();
    const timers: TimerRow[] = [];
    const events: PlacedEvent[] = [];
    for (const [what, ...row] of rows) {
      if (what === "event") events.push(eventFrom(row));
      else if (what === "timer") {
        timers.push({ name: `${row[3]}`, dueAt: Number(row[4]), text: `${row[5]}`, ...termsFrom(row[2], row[0]) });
      } else {
        const [seq, , version, missing, , text] = row;
        states.set(what, { seq: Number(seq), version: Number(version), text: `${text}`, missing: `${missing}` });
      }
    }
    const first = await wholePage(events.sort((a, b) => a.seq - b.seq), ({ seq }) => this.#events(stream, seq));
    return { state: states.get("state"), snapshot: states.get("snapshot"), events: first, timers };
  }

  async eventsAfter(stream: string, seq: number): Promise<readonly PlacedEvent[]> {
    return await wholePage(await this.#events(stream, seq), (last) => this.#events(stream, last.seq));
  }

  async answered(stream: string, id: string): Promise<AnsweredRow | undefined> {
    const [row] = await this.#engine.ask("read an answer", sql.ANSWERED, stream, id);
    if (row === undefined) return undefined;
    const [content, answer, at, until] = row;
    return { id, content: `${content}`, answer: `${answer}`, at: Number(at), until: Number(until) };
  }

  async dueTimers(now: number, after: DueTimer | undefined): Promise<readonly DueTimer[]> {
    const read = async ({ dueAt, stream, name }: Pick<DueTimer, "dueAt" | "stream" | "name">): Promise<DueTimer[]> => {
      const rows = await this.#ask("read timers", sql.DUE_TIMERS, Math.floor(now), dueAt, stream, name);
      return rows.map(([dueAt, stream, name, version, tries, text]) => {
        return {
          dueAt: Number(dueAt),
          stream: `${stream}`,
          name: `${name}`,
          text: `${text}`,
          ...termsFrom(version, tries),
        };
      });
    };
    return await wholePage(await read(after ?? { dueAt: Number.MIN_SAFE_INTEGER, stream: "", name: "" }), read);
  }

  async nextTimerAt(now: number): Promise<number | undefined> {
    const [row] = await this.#ask("read timers", sql.NEXT_TIMER, Math.floor(now));
    return row && Number(row[0]);
  }

  async tells(after: TellId | undefined): Promise<readonly TellRow[]> {
    const read = async ({ position, n }: TellId): Promise<TellRow[]> => {
      const rows = await this.#ask("read messages", sql.TELLS, position, n);
      return rows.map(([position, n, target, version, tries, at, text]) => {
        return {
          shard: this.id,
          position: Number(position),
          n: Number(n),
          target: `${target}`,
          text: `${text}`,
          at: Number(at),
          ...termsFrom(version, tries),
        };
      });
    };
    return await wholePage(await read(after ?? { position: 0, n: 0 }), read);
  }

  async countRuns(kind: string): Promise<RunCounts> {
    const [row] = await this.#ask("count workflows", sql.COUNT_RUNS, kind);
    const [position = 0, isIndexed = 1, unfinished = 0, held = 0] = row?.map(Number) ?? [];
    return { position, isIndexed: isIndexed === 1, unfinished, held };
  }

  async runs(kind: string, status: UnfinishedStatus, after: ListedRun | undefined): Promise<readonly ListedRun[]> {
    const read = async ({ startedAt, stream }: Omit<ListedRun, "text">): Promise<ListedRun[]> => {
      const rows = await this.#ask("list workflows", sql.RUNS, kind, status, startedAt, stream);
      return rows.map(([at, stream, text]) => ({ stream: `${stream}`, startedAt: Number(at), text: `${text}` }));
    };
    return await wholePage(await read(after ?? { startedAt: Number.MIN_SAFE_INTEGER, stream: "" }), read);
  }

  async journals(kind: string, after: string | undefined): Promise<readonly JournalKey[]> {
    const rows = await this.#engine.ask("list workflows", sql.JOURNALS, ...journalRange(kind, after));
    return rows.map(([stream, ended]) => ({ key: keyOf(`${stream}`), hasEnded: Number(ended) === 1 }));
  }

  async markIndexed(_kind: string, { epoch, id }: Claim): Promise<void> {
    await this.#ask("index workflows", sql.MARK_INDEXED, epoch, id);
  }

  async history(kind: string, afterId: number): Promise<HistoryPage> {
    const read = async (id: number): Promise<RecordedEvent[]> => {
      const rows = await this.#ask("read events", sql.HISTORY, id);
      return rows.map((row) => ({ ...eventFrom(row), stream: `${row[6]}` }));
    };
    const page = await wholePage(await read(afterId), ({ id }) => read(id));
    return {
      events: page.filter(({ stream }) => kindOf(stream) === kind),
      lastId: page.at(-1)?.id ?? afterId,
      isLast: isLastPage(page),
    };
  }

  async cursor(projection: string): Promise<number> {
    const [row] = await this.#ask("read a projection", sql.CURSOR, projection);
    return Number(row?.[0] ?? 0);
  }

  async moveCursor(projection: string, id: number): Promise<void> {
    await this.#ask("write a projection", sql.MOVE_CURSOR, projection, id);
  }

  async tidy(now: number): Promise<void> {
    const action = "remove what nobody needs";
    const repeat = async (act: () => Promise<readonly Row[]>): Promise<void> => {
      while (Number((await act())[0]?.[0]) === PAGE_ROWS);
    };
    await repeat(() => this.#engine.ask(action, sql.DELETE_OLD_ANSWERS, Math.floor(now)));
    await this.#engine.ask(action, sql.DELETE_OLD_NODES);
    await this.#ask(action, sql.DELETE_OLD_EPOCHS, EPOCHS_KEPT);
    for (let after = "";;) {
      const page = await this.#ask(action, sql.OBSOLETE, after, ACTORS_AT_A_TIME);
      const last = page.at(-1)?.[0];
      if (last === undefined) return;
      await repeat(() => this.#ask(action, sql.DELETE_OBSOLETE_EVENTS, after, `${last}`));
      await this.#ask(action, sql.DELETE_OBSOLETE, after, `${last}`);
      after = `${last}`;
    }
  }

  async #events(stream: string, seq: number): Promise<PlacedEvent[]> {
    return (await this.#engine.ask("read events", sql.EVENTS, stream, seq)).map(eventFrom);
  }

  /** Runs a statement with this shard's id as its first parameter. */
  #ask(action: string, text: string, ...parameters: readonly (string | number)[]): Promise<readonly Row[]> {
    return this.#engine.ask(action, text, this.id, ...parameters);
  }
}

/** Fills up a page that may have been cut short, because PostgreSQL counts bytes, up to three per character. */
async function wholePage<T extends { readonly text: string }>(
  rows: T[],
  readAfter: (last: T) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  while (isLastPage(rows) && 3 * rows.reduce((length, { text }) => length + text.length, 0) >= PAGE_LENGTH) {
    const more = await readAfter(rows.at(-1)!);
    if (more.length === 0) break;
    rows.push(...more);
  }
  return rows;
}

function claimFrom([epoch, id, position]: Row): Claim {
  return { epoch: Number(epoch), id: `${id}`, position: Number(position) };
}

function eventFrom([seq, id, version, name, at, text]: Row): PlacedEvent {
  return {
    seq: Number(seq),
    id: Number(id),
    version: Number(version),
    name: `${name}`,
    at: Number(at),
    text: `${text}`,
  };
}
