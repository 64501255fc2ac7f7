/**
 * The table and function through which replicas without a listening port exchange packets. The data is transient, so
 * the table is not part of any storage format.
 * @module
 */

import { grantsSql } from "./grants.ts";
import { FIXED_PLANS } from "./sql.ts";

/** The name of the SQL function that sends and receives packets. */
export const PACKET_FUNCTION = "exchange_packets";

/**
 * An idempotent script. Compression is off because the bodies are encrypted, and vacuum truncation because it locks the
 * table. Reads start at a cursor, so they skip the dead rows that a long transaction retains.
 */
export const PACKET_SCRIPT = `do $packet$ begin
  if to_regclass('cinema.packet') is not null then
    return;
  end if;
  create unlogged table cinema.packet(
    recipient text collate "C", sender text collate "C", number bigint, connection bigint not null, body text not null,
    sent_at timestamptz not null default now(), primary key (recipient, sender, number)) with (vacuum_truncate = false);
  alter table cinema.packet alter body set storage external;
  ${grantsSql({ tables: ["packet"], functions: [] })}
end $packet$;

create or replace function cinema.exchange_packets(self text, received json, outgoing json, cursors json)
returns setof cinema.packet language plpgsql ${FIXED_PLANS} as $exchange$
declare
  item record;
begin
  for item in select * from json_to_recordset(received) as r(peer text, number bigint) loop
    delete from cinema.packet where recipient = self and sender = item.peer and number = item.number;
  end loop;
  for item in select * from json_to_recordset(outgoing) as o(peer text, number bigint, connection bigint, body text)
  loop
    insert into cinema.packet values (item.peer, self, item.number, item.connection, item.body) on conflict do nothing;
    perform pg_notify(item.peer, '');
  end loop;
  for item in select * from json_each_text(cursors) loop
    return query select * from cinema.packet
      where recipient = self and sender = item.key and number > item.value::bigint order by number;
  end loop;
end $exchange$;

-- Writers need the table even if it existed. Other roles keep the rights that they had on it.
${grantsSql({ tables: ["packet"], functions: [PACKET_FUNCTION] }, "packet")}
` as string;
