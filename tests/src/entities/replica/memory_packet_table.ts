import type { PacketExchange, PacketRow } from "../../../../src/store/postgres/packet_table.ts";

/** A row as it is stored: its `peer` is the sender. */
export type StoredRow = PacketRow & { readonly recipient: string };

/** The table of packets and its notifications, without a database. */
export class MemoryPacketTable {
  rows: StoredRow[] = [];
  readonly listeners: Map<string, () => void> = new Map();
  /** The name of the sender, for each statement so far. */
  readonly statements: string[] = [];
  sweeps = 0;
  /** Runs before each statement, which it can delay or fail. */
  before: (self: string) => unknown = () => {};
  /** What is stored in place of the next row. */
  replaceNext: ((row: StoredRow) => StoredRow[]) | undefined;

  async exchange(self: string, { received, outgoing, cursors }: PacketExchange): Promise<PacketRow[]> {
    this.statements.push(self);
    await this.before(self);
    this.rows = this.rows.filter((row) => {
      return row.recipient !== self || !received.some(({ peer, number }) => peer === row.peer && number === row.number);
    });
    for (const sent of outgoing) {
      const row = { ...sent, peer: self, recipient: sent.peer };
      this.rows.push(...this.replaceNext?.(row) ?? [row]);
      this.replaceNext = undefined;
      this.listeners.get(row.recipient)?.();
    }
    return this.rows.filter((row) => row.recipient === self && Number(row.number) > Number(cursors.get(row.peer)));
  }

  sweep(): Promise<void> {
    this.sweeps++;
    return Promise.resolve();
  }

  subscribe(name: string, notified: () => void): Promise<void> {
    this.listeners.set(name, notified);
    return Promise.try(notified);
  }
}
