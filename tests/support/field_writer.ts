// Writes fields by their numbers, for messages that no schema allows.

import protobuf from "protobufjs";

/** Fields with their default value are omitted, as in proto3. */
export class Writer {
  readonly #writer = new protobuf.Writer();

  clear(): void {
    this.#writer.reset();
  }

  finish(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#writer.finish());
  }

  uint(field: number, value: number): void {
    if (value !== 0) this.#writer.uint32(field << 3).uint64(value);
  }

  bool(field: number, value: boolean): void {
    this.uint(field, Number(value));
  }

  fixed32(field: number, value: number): void {
    if (value !== 0) this.#writer.uint32(field << 3 | 5).fixed32(value);
  }

  string(field: number, text: string): void {
    if (text !== "") this.#writer.uint32(field << 3 | 2).string(text);
  }

  bytes(field: number, bytes: Uint8Array): void {
    this.#writer.uint32(field << 3 | 2).bytes(bytes);
  }

  message(field: number, write: () => void): void {
    this.#writer.uint32(field << 3 | 2).fork();
    write();
    this.#writer.ldelim();
  }
}
