/** What the compiler accepts of streams in messages, and what it advises instead. */

import type { Readable } from "node:stream";
import type { ReadableStream as NodeStream } from "node:stream/web";
import { MethodActor } from "../../mod.ts";
import { type JsonLoss, protocol } from "../../remote/mod.ts";

declare class Chat extends MethodActor {
  answer(_: { file: ReadableStream<Uint8Array> }): ReadableStream<{ token: string; at: Date }>;
  nested(): ReadableStream<{ inner: ReadableStream<string> }>;
  download(): NodeStream<Uint8Array>;
  downloadCallbacks(): NodeStream<() => void>;
  callbacks(): ReadableStream<() => void>;
}

declare function advises<T, Remedy extends string>(
  is: [JsonLoss<T>] extends [never] ? false : JsonLoss<T> extends `${string}${Remedy}` ? true : false,
): void;

export function streams(): void {
  protocol(Chat, ["answer", "download"]);
  // @ts-expect-error A chunk has no streams.
  protocol(Chat, ["nested"]);
  // @ts-expect-error A chunk is checked like any other value.
  protocol(Chat, ["callbacks"]);
  // @ts-expect-error So is a chunk of the stream type of Node.js.
  protocol(Chat, ["downloadCallbacks"]);

  advises<Readable, "Readable.toWeb(it)">(true);
  advises<AsyncGenerator<string>, "ReadableStream.from(it)">(true);
  advises<File, "its stream()">(true);
  advises<Response, "its body">(true);
  advises<WritableStream<string>, "a TransformStream">(true);
  // Entities check their messages with this type.
  advises<ReadableStream<string>, "one message for each chunk">(true);
}
