/**
 * A store as lines of JSON, and back. Each line is one object:
 *
 * ```text
 * {"format":"cinema-durable","version":1}
 * {"kind":"counter","key":"visits","state":{"total":3},"seq":0,"version":0}
 * {"kind":"account","key":"ada","snapshot":{"cents":70},"seq":120,"version":0}
 * {"kind":"account","key":"ada","answered":"withdraw 17","content":"1x2y","answer":{"reply":"70"},"at":0,"until":0}
 * {"kind":"account","key":"ada","timer":"remind","dueAt":1767225600000,"message":{"type":"remind"}}
 * {"kind":"account","key":"ada","event":"withdrawn","seq":1,"at":1767225600000,"version":0,"data":{"cents":30}}
 * {"projection":"totals"}
 * {"kind":"account","key":"bob","tell":{"type":"deposit","cents":30}}
 * {"end":true}
 * ```
 *
 * A deleted actor has the state `null`. Events are in chronological order, and each projection follows the last event
 * that it processed.
 * @module
 */

import type { DatabaseSync } from "node:sqlite";
import { EVENT_ID_STEP } from "../../../limits.ts";
import { newLineReader } from "../../exported_lines.ts";

/** A row, without the names of its columns. */
export type Row = readonly (string | number)[];

/** A statement that returns rows as arrays, which cost half as much as objects. Node's types lack this. */
export interface Prepared {
  setReturnArrays(enabled: boolean): void;
  run(...parameters: Row): { readonly changes: number | bigint };
  all(...parameters: Row): Row[];
}

/** An export that is under way. */
export interface ExportedLines {
  /** The next lines, or nothing after the last one. */
  next(): Uint8Array<ArrayBuffer> | undefined;
}

/** Exports a snapshot of the database as it is now. */
export function exportLines(database: DatabaseSync): ExportedLines {
  /** Characters that are sent at a time, unless a single line has more. */
  const CHUNK_LENGTH = 262_144;
  const encoder = new TextEncoder();

  /** Pages through a table, ordered by its leading columns. `first` is a key that sorts before all rows. */
  function* rows(columns: string, table: string, ...first: readonly (string | number)[]): Generator<Row> {
    const names = columns.split(", ").slice(0, first.length).join(", ");
    const query = database.prepare(`select ${columns} from ${table}
      where (${names}) > (${first.map(() => "?")}) order by ${names} limit 100`) as unknown as Prepared;
    query.setReturnArrays(true);
    // Avoids `iterate`, which silently ends early on a damaged file.
    for (let last = first;;) {
      const page = query.all(...last);
      yield* page;
      if (page.length === 0) return;
      last = page.at(-1)!.slice(0, first.length);
    }
  }

  /** The beginning of a line about an actor. */
  function about(stream: string | number | undefined): string {
    const [kind] = `${stream}`.split("/", 1);
    return `{"kind":${JSON.stringify(kind)},"key":${JSON.stringify(`${stream}`.slice(kind!.length + 1))}`;
  }

  function* lines(): Generator<string> {
    yield '{"format":"cinema-durable","version":1}';
    for (const part of ["state", "snapshot"]) {
      const states = rows("stream, seq, version, text, missing", part, "");
      for (const [stream, seq, version, text, missing] of states) {
        const more = missing === "" ? "" : `,"missing":${missing}`;
        yield `${about(stream)},"${part}":${text === "" ? "null" : text},"seq":${seq},"version":${version}${more}}`;
      }
    }
    for (const row of rows("stream, id, content, answer, at, until", "answered", "", "")) {
      const [stream, id, content, answer, at, until] = row;
      const given = `"content":${JSON.stringify(content)},"answer":${answer},"at":${at},"until":${until}`;
      yield `${about(stream)},"answered":${JSON.stringify(id)},${given}}`;
    }
    // The driver refuses to read integers that are not safe. An import caps them.
    for (const [stream, name, dueAt, text] of rows("stream, name, cast(due_at as real), text", "timer", "", "")) {
      yield `${about(stream)},"timer":${JSON.stringify(name)},"dueAt":${dueAt},"message":${text}}`;
    }
    const projections = [...rows("id, projection", "cursor", -1, "")];
    function* toldUpTo(id: number): Generator<string> {
      while (projections[0] !== undefined && Number(projections[0][0]) < id) {
        yield `{"projection":${JSON.stringify(projections.shift()![1])}}`;
      }
    }
    for (const row of rows("id, stream, seq, version, name, text, at", "event", 0)) {
      const [id, stream, seq, version, name, text, at] = row;
      if (projections.length > 0) yield* toldUpTo(Number(id));
      const happened = `"event":${JSON.stringify(name)},"seq":${seq},"at":${at},"version":${version}`;
      yield `${about(stream)},${happened},"data":${text}}`;
    }
    yield* toldUpTo(Infinity);
    for (const [, , target, text] of rows("position, n, target, text", "tell", 0, 0)) {
      yield `${about(target)},"tell":${text}}`;
    }
    yield '{"end":true}';
  }

  // A transaction takes its snapshot at its first read.
  for (const sql of ["begin", "select * from shard"]) database.prepare(sql).all();
  const all = lines();
  return {
    next() {
      let text = "";
      while (text.length < CHUNK_LENGTH) {
        const { value, done } = all.next();
        if (done) break;
        text += `${value}\n`;
      }
      return text === "" ? undefined : encoder.encode(text);
    },
  };
}

/** An import that is under way. */
export interface Import {
  /** Takes the next bytes, and returns how many lines there were so far. */
  take(chunks: readonly Uint8Array[]): number;
  /** Commits the import under a new claim with this id, and returns the shard's row. */
  end(id: string): string;
  /** Discards the staged lines. */
  drop(): void;
}

/**
 * Stages lines in a table, and moves them into the store once all have arrived and are valid. Errors are named
 * "Invalid", or "Exists" if the store already has one of the actors.
 */
export function newImport(database: DatabaseSync): Import {
  run(
    "drop table if exists incoming",
    `create table incoming(line integer primary key, part text not null, stream text not null, name text not null,
      seq integer not null, version integer, at integer, until integer, text text, more text, n integer)`,
    "create unique index incoming_of on incoming(stream, part, name, seq)",
  );
  const insert = database.prepare("insert into incoming values(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");

  /** Not with `exec`: its errors have no code. */
  function run(...texts: readonly string[]): void {
    for (const sql of texts) database.prepare(sql).run();
  }

  const reader = newLineReader((row) => {
    try {
      insert.run(...(row as Row));
    } catch (error) {
      if (((error as { errcode?: number }).errcode! & 0xff) !== 19) throw error;
      throw reader.wrong(`there is another line for the same ${row[1]}`);
    }
  });

  /** Everything or nothing, as with any commit. */
  function inTransaction<T>(act: () => T): T {
    run("begin immediate");
    try {
      const result = act();
      run("commit");
      return result;
    } catch (error) {
      if (database.isTransaction) run("rollback");
      throw error;
    }
  }

  function first(sql: string): Record<string, string | number> | undefined {
    return database.prepare(sql).get() as Record<string, string | number> | undefined;
  }

  /** Throws if an actor's events have gaps, or the store already has one of the actors. */
  function check(): void {
    const gap = first(`select min(line) as line, stream from incoming as event where part = 'event' group by stream
      having count(*) <> max(seq) - min(seq) + 1 or min(seq) > 1 + coalesce((select seq from incoming
      where stream = event.stream and part = 'state'), 0) limit 1`);
    if (gap !== undefined) throw reader.wrong(`some events of ${gap["stream"]} are missing`, Number(gap["line"]));
    const known = ["state", "event", "answered", "timer"].map((table) =>
      `exists(select 1 from ${table} where ${table}.stream = actor.stream)`
    );
    const taken = first(`select stream, (select min(line) from incoming where incoming.stream = actor.stream) as line
      from (select distinct stream from incoming where part not in ('projection', 'tell')) as actor
      where ${known.join(" or ")} limit 1`);
    if (taken === undefined) return;
    throw reader.wrong(
      `there is something of ${taken["stream"]} in the store already`,
      Number(taken["line"]),
      "Exists",
    );
  }

  return {
    take(chunks) {
      inTransaction(() => chunks.forEach(reader.take));
      return reader.lines;
    },
    end(id) {
      return inTransaction(() => {
        reader.end();
        check();
        const { position } = first("select position from shard")! as { position: number };
        const next = position + 1 + Math.ceil(reader.events / EVENT_ID_STEP);
        const from = (position + 1) * EVENT_ID_STEP;
        run(
          // If the store has other events, an imported projection starts over, because it may not have seen them.
          `insert into cursor select name, ${from} + n - 1 from incoming where part = 'projection'
            and not exists(select 1 from event) on conflict do nothing`,
          "insert into state select stream, seq, version, text, more from incoming where part = 'state'",
          "insert into snapshot select stream, seq, version, text, more from incoming where part = 'snapshot'",
          "insert into answered select stream, name, more, text, at, until from incoming where part = 'answered'",
          "insert into timer(stream, name, due_at, text) select stream, name, at, text from incoming where part = 'timer'",
          `insert into event select ${from} + n, stream, seq, version, more, text, at from incoming
            where part = 'event' order by line`,
          `insert into tell(position, n, target, text) select ${next}, n, stream, text from incoming where part = 'tell'`,
          `insert into obsolete select stream, max(seq) from incoming where part = 'event' and more = '~deleted'
            group by stream`,
          "insert or ignore into unindexed select substr(stream, 1, instr(stream, '/') - 1) from incoming where part = 'state'",
          "insert into epoch select epoch, position from shard",
          "drop table incoming",
        );
        database.prepare("update shard set epoch = epoch + 1, claim = ?, position = ?").run(id, next);
        return Object.values(first("select epoch, claim, position from shard")!).join("\0") + "\0";
      });
    },
    drop() {
      run("drop table if exists incoming");
    },
  };
}
