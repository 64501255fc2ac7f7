import { assertEquals } from "@std/assert";
import { IN_FLIGHT_WAIT_MS } from "../../../../src/sharding/limits.ts";
import { type DeliveryResult, type Outgoing, ShardBuffer } from "../../../../src/sharding/routing/shard_buffer.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";

/** Notes where it is delivered to, and ends as the test says. */
class Note implements Outgoing<string> {
  isOver = false;
  isBehind = () => false;
  readonly #name: string;
  readonly #log: string[];
  #end: PromiseWithResolvers<DeliveryResult> = Promise.withResolvers();

  constructor(name: string, log: string[]) {
    this.#name = name;
    this.#log = log;
  }

  deliver(to: string, _bounces: unknown, isBehind: () => boolean): Promise<DeliveryResult> {
    this.isBehind = isBehind;
    this.#log.push(`${this.#name} to ${to}`);
    this.#end = Promise.withResolvers();
    return this.#end.promise;
  }

  end(tried: DeliveryResult): void {
    this.#end.resolve(tried);
  }

  close(): void {
    this.#log.push(`${this.#name} closed`);
  }
}

/** A buffer to wherever `location` says, and notes for it. With `confirm`, the locations are other nodes. */
function bufferTo(
  location: { at: string | undefined },
  confirm?: () => Promise<boolean>,
): { clock: ManualClock; buffer: ShardBuffer<string>; log: string[]; notes: Note[] } {
  const clock = new ManualClock();
  const log: string[] = [];
  const notes = ["1", "2", "3", "4"].map((name) => new Note(name, log));
  const buffer = new ShardBuffer<string>(clock, {
    find: () => location.at,
    isLocal: () => confirm === undefined,
    confirm: () => confirm!(),
  });
  return { clock, buffer, log, notes };
}

Deno.test("ShardBuffer resends bounced messages to the next owner in order, ahead of later messages", async () => {
  const location = { at: "a" as string | undefined };
  const { clock, buffer, log, notes: [one, two, three, four] } = bufferTo(location);
  buffer.send(one!);
  buffer.send(two!);
  buffer.send(three!);
  location.at = "b";
  two!.end("again");
  await clock.settle();
  buffer.send(four!);
  assertEquals(log, ["1 to a", "2 to a", "3 to a"], "the third is still on its way to the old location");
  three!.end("again");
  one!.end("done");
  await clock.settle();
  assertEquals(log.slice(3), ["2 to b", "3 to b", "4 to b"]);
});

Deno.test("a node gets no message before it has confirmed that it has the shard", async () => {
  let isThere = false;
  const { clock, buffer, log, notes: [one, two] } = bufferTo({ at: "a" }, () => Promise.resolve(isThere));
  buffer.send(one!);
  await clock.settle();
  isThere = true;
  buffer.send(two!);
  assertEquals(log, []);
  await clock.advance(10);
  assertEquals(log, ["1 to a", "2 to a"]);
});

Deno.test("messages to a new owner wait for those to the old one, unless that hangs", async () => {
  const location = { at: "a" };
  const { clock, buffer, log, notes: [one, two, three] } = bufferTo(location, () => Promise.resolve(true));
  buffer.send(one!);
  await clock.settle();
  location.at = "b";
  buffer.send(two!);
  await clock.settle();
  one!.end("again");
  await clock.settle();
  location.at = "c";
  buffer.send(three!);
  await clock.settle();
  assertEquals(log, ["1 to a", "1 to b", "2 to b"]);
  await clock.advance(IN_FLIGHT_WAIT_MS);
  assertEquals(log.at(-1), "3 to c");
});

Deno.test("ShardBuffer holds all messages while the shard's owner is unknown", async () => {
  const location = { at: undefined as string | undefined };
  const { clock, buffer, log, notes: [one, two] } = bufferTo(location);
  buffer.send(one!);
  buffer.send(two!);
  await clock.advance(60_000);
  assertEquals([log, buffer.length], [[], 2]);
  location.at = "a";
  buffer.wake();
  assertEquals(log, ["1 to a", "2 to a"]);
});

Deno.test("ShardBuffer backs off a repeatedly bounced message until wake() is called", async () => {
  const { clock, buffer, log, notes: [one] } = bufferTo({ at: "a" });
  buffer.send(one!);
  for (let ms = 0; ms < 5_000; ms += 5) {
    one!.end("again");
    await clock.advance(5);
  }
  const tries = log.length;
  assertEquals(tries > 10 && tries < 25, true, `${tries} tries in 5 s`);
  buffer.wake();
  assertEquals(log.length, tries + 1);
  one!.end("done");
});

Deno.test("ShardBuffer discards messages that their senders have abandoned", () => {
  const { buffer, log, notes: [one, two] } = bufferTo({ at: undefined });
  buffer.send(one!);
  one!.isOver = true;
  for (let n = 0; n < 200; n++) buffer.send({ isOver: true, deliver: () => Promise.reject(), close: () => {} });
  assertEquals(buffer.length < 100, true);
  buffer.send(two!);
  buffer.close();
  assertEquals(log.at(-1), "2 closed");
});

/** Sends the first note to a, which hangs, and the next two to the shard's new owner b. */
async function afterStalledMove(confirm: () => Promise<boolean>) {
  const location = { at: "a" };
  const parts = bufferTo(location, confirm);
  const { clock, buffer, notes } = parts;
  buffer.send(notes[0]!);
  await clock.settle();
  location.at = "b";
  buffer.send(notes[1]!);
  buffer.send(notes[2]!);
  await clock.advance(IN_FLIGHT_WAIT_MS + 500);
  assertEquals(parts.log.splice(0), ["1 to a", "2 to b", "3 to b"]);
  return parts;
}

Deno.test("a message that bounces from the old owner does not wait for long requests at the new one", async () => {
  const { clock, buffer, log, notes: [one, , , four] } = await afterStalledMove(() => Promise.resolve(true));
  one!.end("again");
  await clock.settle();
  buffer.send(four!);
  assertEquals(log, ["1 to b", "4 to b"]);
});

Deno.test("a bounce from the new owner holds back later messages there, also behind one from the old owner", async () => {
  let confirmation = Promise.resolve(true);
  const { clock, notes: [one, two, three] } = await afterStalledMove(() => confirmation);
  confirmation = new Promise(() => {});
  one!.end("again");
  await clock.settle();
  assertEquals(three!.isBehind(), false);
  two!.end("again");
  await clock.settle();
  assertEquals(three!.isBehind(), true);
});
