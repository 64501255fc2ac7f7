/**
 * Listens for the notifications that announce packets.
 * @module
 */

import type postgres from "postgres";

/**
 * Calls `notified` for each notification on a channel, and whenever some may have been missed, until the client ends.
 * That takes a connection of its own. Behind a pooler it does nothing, because LISTEN would stay in force on a
 * connection that other programs get.
 */
export async function subscribe(
  sql: postgres.Sql,
  channel: string,
  { notified, signal }: { readonly notified: () => void; readonly signal: AbortSignal },
): Promise<void> {
  const rows = await sql.unsafe("select pg_backend_pid() as pid");
  // A pooler makes up the process id that it announces.
  const isDirect = rows[0]!["pid"] === rows.state.pid;
  if (isDirect && !signal.aborted) await sql.listen(channel, notified, notified);
}
