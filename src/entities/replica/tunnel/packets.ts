/**
 * Carries packets between replicas, in order and at most once. They can be lost: a crash of the server or a failover
 * empties the table.
 *
 * The body of a row is `checksum kind sequence read bytes`, with the bytes in Base64. The checksum is the CRC-32 of the
 * row's number, its connection and the rest of the body. Later releases may append fields.
 * @module
 */

import { crc32 } from "node:zlib";
import type { PacketKey, PacketRow, PacketTable } from "../../../store/postgres/packet_table.ts";

/** Names one end of a connection. */
export interface ConnectionId {
  /** The replica at the other end. */
  readonly peer: string;
  /** It is positive at the end that has opened the connection, and its negative at the other. */
  readonly connection: number;
}

/** All that one end of a connection has had to say since its previous packet. */
export interface Packet extends ConnectionId {
  /** `"end"` has the last bytes, and `"reset"` breaks the connection. `"damaged"` stands for a row that is. */
  readonly kind: "data" | "end" | "reset" | "damaged";
  /** Counts the packets of this end from 0. The first one opens or accepts the connection. */
  readonly sequence: number;
  /** How many bytes this end has read so far. */
  readonly read: number;
  readonly bytes: Uint8Array;
}

/** A packet that says nothing but its kind. */
export function emptyPacket(kind: Packet["kind"], { peer, connection }: ConnectionId): Packet {
  return { peer, connection, kind, sequence: 0, read: 0, bytes: new Uint8Array() };
}

/** The packets from and to one replica. */
export class Packets {
  readonly #table: Pick<PacketTable, "exchange">;
  readonly #self: string;
  #sent = 0;
  #cursors: Map<string, string> = new Map();
  /** A row is deleted only by the next statement, so that a statement whose answer is lost can be repeated. */
  #received: readonly PacketKey[] = [];

  constructor(table: Pick<PacketTable, "exchange">, self: string) {
    this.#table = table;
    this.#self = self;
  }

  /** Sends packets, and returns the new ones of `peers`. Only one call may be pending. */
  async exchange(packets: readonly Packet[], peers: readonly string[]): Promise<readonly Packet[]> {
    const cursors = this.#cursors = new Map(peers.map((peer) => [peer, this.#cursors.get(peer) ?? "0"]));
    const outgoing = packets.map((packet) => encode(packet, `${++this.#sent}`));
    const rows = await this.#table.exchange(this.#self, { received: this.#received, outgoing, cursors });
    this.#received = rows.map(({ peer, number }) => ({ peer, number }));
    return rows.map((row) => {
      const packet = decode(row);
      // The number of a damaged row could hide all later ones.
      if (packet.kind !== "damaged") cursors.set(row.peer, row.number);
      return packet;
    });
  }
}

function encode({ peer, connection, kind, sequence, read, bytes }: Packet, number: string): PacketRow {
  const row = { peer, number, connection: -connection };
  const text = `${kind} ${sequence} ${read} ${bytes.toBase64()}`;
  return { ...row, body: `${checksumOf(row, text)} ${text}` };
}

function decode(row: PacketRow): Packet {
  const { peer, connection, body } = row;
  const [checksum = "", kind, sequence, read, base64 = ""] = body.split(" ");
  if (checksum !== checksumOf(row, body.slice(checksum.length + 1))) return emptyPacket("damaged", row);
  const bytes = Uint8Array.fromBase64(base64);
  return { peer, connection, kind: kind as Packet["kind"], sequence: Number(sequence), read: Number(read), bytes };
}

function checksumOf({ number, connection }: Omit<PacketRow, "body">, text: string): string {
  return `${crc32(`${number} ${connection} ${text}`)}`;
}
