/** What the compiler accepts of streams in messages, and what it advises instead. */

import { MethodActor } from "../../mod.ts";
import { type JsonLoss, protocol } from "../../remote/mod.ts";

declare class Chat extends MethodActor {
  answer(_: { file: ReadableStream<Uint8Array> }): ReadableStream<{ token: string; at: Date }>;
  nested(): ReadableStream<{ inner: ReadableStream<string> }>;
  callbacks(): ReadableStream<() => void>;
}

declare function advises<T, Remedy extends string>(
  is: [JsonLoss<T>] extends [never] ? false : JsonLoss<T> extends `${string}${Remedy}` ? true : false,
): void;

export function streams(): void {
  protocol(Chat, ["answer"]);
  // @ts-expect-error A chunk has no streams.
  protocol(Chat, ["nested"]);
  // @ts-expect-error A chunk is checked like any other value.
  protocol(Chat, ["callbacks"]);

  advises<AsyncGenerator<string>, "ReadableStream.from(it)">(true);
  advises<File, "its stream()">(true);
  advises<Response, "its body">(true);
  advises<WritableStream<string>, "a TransformStream">(true);
  // Entities check their messages with this type.
  advises<ReadableStream<string>, "one message for each chunk">(true);
}
