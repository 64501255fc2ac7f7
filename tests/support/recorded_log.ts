import { type LogRecord, setLogger } from "../../mod.ts";

/** Collects the records of the log, until it is disposed of. */
export function recordLog(): { readonly records: LogRecord[] } & Disposable {
  const records: LogRecord[] = [];
  setLogger((record) => records.push(record));
  return { records, [Symbol.dispose]: () => setLogger(undefined) };
}
