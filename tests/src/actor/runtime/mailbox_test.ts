import { assertEquals, assertStrictEquals, assertThrows } from "@std/assert";
import { ActorSystem, type AnyMessage, type SpawnOptions } from "../../../../mod.ts";
import { LocalEnvelope, type Queued, type Wrapper } from "../../../../src/actor/runtime/sending/envelope.ts";
import { Waiter } from "../../../../src/actor/runtime/sending/waiter.ts";
import { MAILBOX_CAPACITY, WAITING_MAX } from "../../../../src/base/limits.ts";
import { Mailbox } from "../../../../src/actor/runtime/mailbox.ts";
import { checkMailboxOptions, type MailboxOptions } from "../../../../src/actor/mailbox_options.ts";
import { test } from "../../../support/pure.ts";
import { type Take, take } from "../../../support/taker.ts";

const letter = (n: number, size = 1): LocalEnvelope => new LocalEnvelope(take(n), size);
const turn = (): LocalEnvelope => new LocalEnvelope(undefined, 0, undefined, { run: () => undefined });
const numberOf = (queued: Queued | undefined): number | undefined =>
  ((queued instanceof LocalEnvelope ? queued.message : queued) as Take | undefined)?.n;

const mailboxOf = (options: MailboxOptions<never>) =>
  new Mailbox(options, { isReady: false, reading() {}, received() {} });

/** Takes the next entry, whose read needs a microtask. */
async function takeOne(mailbox: Mailbox): Promise<Queued | undefined> {
  await undefined;
  return mailbox.hasNext ? mailbox.take() : undefined;
}

async function clear(mailbox: Mailbox): Promise<Wrapper[]> {
  const left: Wrapper[] = [];
  mailbox.clear((entry) => left.push(entry));
  await undefined;
  return left;
}

/** Takes everything; a turn of the runtime shows as `undefined`. */
async function takeAll(mailbox: Mailbox): Promise<(number | undefined)[]> {
  const taken: (number | undefined)[] = [];
  for (let next = await takeOne(mailbox); next !== undefined; next = await takeOne(mailbox)) taken.push(numberOf(next));
  return taken;
}

const settled = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0));

test("Mailbox holds 256 messages and lets 10,000 senders wait unless told otherwise", () => {
  const mailbox = mailboxOf({});
  assertEquals([MAILBOX_CAPACITY, WAITING_MAX], [256, 10_000]);
  for (let n = 0; n < 256; n++) {
    assertEquals([mailbox.hasRoom, mailbox.desiredSize], [true, 256 - n]);
    mailbox.accept(letter(n));
  }
  assertEquals([mailbox.hasRoom, mailbox.desiredSize, mailbox.queued], [false, 0, 256]);
  for (let n = 0; n < 10_000; n++) assertEquals(mailbox.senderQueue.wait(new Waiter(letter(n))), true);
  assertEquals(mailbox.desiredSize, -10_000);
});

test("Mailbox returns messages in arrival order across batches", async () => {
  const mailbox = mailboxOf({ capacity: 3 });
  for (const n of [1, 2, 3]) mailbox.accept(letter(n));
  assertEquals([numberOf(await takeOne(mailbox)), mailbox.queued], [1, 2]);
  mailbox.accept(letter(4));
  assertEquals([mailbox.queued, mailbox.desiredSize], [3, 0]);
  assertEquals(await takeAll(mailbox), [2, 3, 4]);
  assertEquals([mailbox.queued, mailbox.desiredSize, await takeOne(mailbox)], [0, 3, undefined]);
});

test("Mailbox admits one waiting sender for each message that is taken, first come, first served", async () => {
  const mailbox = mailboxOf({ capacity: 2 });
  const admitted: number[] = [];
  for (const n of [1, 2]) mailbox.accept(letter(n));
  for (const n of [3, 4, 5]) {
    const waiter = new Waiter(letter(n));
    waiter.onLeave = (result) => admitted.push(result === "sent" ? n : NaN);
    mailbox.senderQueue.wait(waiter);
  }
  assertEquals([mailbox.hasRoom, mailbox.desiredSize], [false, -3]);
  assertEquals([numberOf(await takeOne(mailbox)), admitted, mailbox.queued], [1, [3], 2]);
  // There is no room for others as long as somebody waits.
  assertEquals(mailbox.hasRoom, false);
  assertEquals(await takeAll(mailbox), [2, 3, 4, 5]);
  assertEquals([admitted, mailbox.hasRoom, mailbox.desiredSize], [[3, 4, 5], true, 2]);
});

test("Mailbox admits blocked senders in a batch when half empty, or sooner on a new send or resume()", async () => {
  const fill = async (): Promise<{ mailbox: Mailbox; waiting: () => number }> => {
    const mailbox = mailboxOf({ capacity: 10 });
    for (let n = 0; n < 10; n++) mailbox.accept(letter(n));
    for (let n = 10; n < 20; n++) mailbox.senderQueue.wait(new Waiter(letter(n)));
    for (let n = 0; n < 4; n++) assertEquals(numberOf(await takeOne(mailbox)), n);
    assertEquals([mailbox.waiting, mailbox.senderQueue.owesRoom, mailbox.desiredSize], [10, true, -6]);
    return { mailbox, waiting: () => mailbox.waiting };
  };
  const [half, other, later] = [await fill(), await fill(), await fill()];
  await takeOne(half.mailbox);
  assertEquals(half.waiting(), 5);
  // Whoever comes now has to wait behind those who did.
  assertEquals([other.mailbox.hasRoom, other.waiting()], [false, 6]);
  later.mailbox.senderQueue.resume();
  assertEquals([later.waiting(), later.mailbox.senderQueue.owesRoom], [6, false]);
  assertEquals(await takeAll(later.mailbox), Array.from({ length: 16 }, (_, n) => n + 4));
});

test("Mailbox exceeds highWaterMark by at most one message, and admits several small ones after a large one", async () => {
  const mailbox = mailboxOf({ mailbox: { highWaterMark: 10 } });
  mailbox.accept(letter(1, 9));
  assertEquals([mailbox.hasRoom, mailbox.desiredSize], [true, 1]);
  mailbox.accept(letter(2, 100));
  assertEquals([mailbox.hasRoom, mailbox.desiredSize], [false, -99]);
  for (const n of [3, 4, 5, 6]) mailbox.senderQueue.wait(new Waiter(letter(n, 4)));
  assertEquals([mailbox.desiredSize, numberOf(await takeOne(mailbox))], [-115, 1]);
  assertEquals([mailbox.queued, numberOf(await takeOne(mailbox))], [1, 2]);
  // 4 + 4 leave room, the third passes the high-water mark, the fourth waits on.
  assertEquals([mailbox.queued, mailbox.desiredSize, mailbox.hasRoom], [3, -6, false]);
  assertEquals(await takeAll(mailbox), [3, 4, 5, 6]);
});

test("an emptied Mailbox regains its full capacity, even after fractional and zero sizes", async () => {
  const mailbox = mailboxOf({ mailbox: { highWaterMark: 1 } });
  for (const size of [0.1, 0.2, 0, 0.3, 0]) mailbox.accept(letter(1, size));
  await takeAll(mailbox);
  assertEquals([mailbox.desiredSize, mailbox.queued], [1, 0]);
  for (let n = 0; n < 1_000; n++) mailbox.accept(letter(n, 0));
  assertEquals([mailbox.hasRoom, mailbox.desiredSize, mailbox.queued], [true, 1, 1_000]);
});

test("Mailbox queues system messages in arrival order without counting them against capacity", async () => {
  const mailbox = mailboxOf({ capacity: 1, maxWaiting: 1 });
  mailbox.push(turn());
  mailbox.accept(letter(1));
  mailbox.push(turn());
  assertEquals([mailbox.desiredSize, mailbox.queued], [0, 3]);
  mailbox.senderQueue.wait(new Waiter(letter(2)));
  // Behind the one who waits: what it sends was sent earlier.
  mailbox.push(turn());
  assertEquals([mailbox.desiredSize, mailbox.queued], [-1, 3]);
  assertEquals(await takeAll(mailbox), [undefined, 1, undefined, 2, undefined]);
});

test("Mailbox counts only senders towards maxWaiting, not system messages", async () => {
  const mailbox = mailboxOf({ capacity: 1, maxWaiting: 2 });
  mailbox.accept(letter(1));
  const first = new Waiter(letter(2));
  mailbox.senderQueue.wait(first);
  for (let n = 0; n < 10; n++) mailbox.push(turn());
  assertEquals(
    [
      mailbox.waiting,
      mailbox.senderQueue.wait(new Waiter(letter(3))),
      mailbox.senderQueue.wait(new Waiter(letter(4))),
    ],
    [
      1,
      true,
      false,
    ],
  );
  first.leave("aborted");
  assertEquals([mailbox.waiting, mailbox.senderQueue.wait(new Waiter(letter(5)))], [1, true]);
  assertEquals((await takeAll(mailbox)).filter((n) => n !== undefined), [1, 3, 5]);
  assertEquals([mailbox.waiting, mailbox.hasRoom, mailbox.desiredSize], [0, true, 1]);
});

test("rejecting a Mailbox's blocked senders keeps accepted messages and system messages", async () => {
  const mailbox = mailboxOf({ capacity: 1 });
  const results: string[] = [];
  mailbox.accept(letter(1));
  for (const n of [2, 3]) {
    const waiter = new Waiter(letter(n));
    waiter.onLeave = (result) => results.push(`${n} ${result}`);
    mailbox.senderQueue.wait(waiter);
    mailbox.push(turn());
  }
  const { ready } = mailbox;
  mailbox.senderQueue.turnAway();
  await ready;
  assertEquals(results, ["2 closed", "3 closed"]);
  assertEquals(await takeAll(mailbox), [1, undefined, undefined]);
});

test("Mailbox.clear() returns what was queued, in order, and leaves nothing", async () => {
  const mailbox = mailboxOf({ capacity: 10 });
  for (const n of [1, 2, 3]) mailbox.accept(letter(n));
  await takeOne(mailbox);
  mailbox.accept(letter(4));
  assertEquals((await clear(mailbox)).map(numberOf), [2, 3, 4]);
  assertEquals(
    [mailbox.queued, mailbox.desiredSize, await takeOne(mailbox), await clear(mailbox)],
    [0, 10, undefined, []],
  );
});

test("Mailbox.ready resolves as soon as there is capacity", async () => {
  const mailbox = mailboxOf({ capacity: 1 });
  await mailbox.ready;
  mailbox.accept(letter(1));
  let isReady = false;
  mailbox.ready.then(() => isReady = true);
  assertStrictEquals(mailbox.ready, mailbox.ready);
  mailbox.senderQueue.wait(new Waiter(letter(2)));
  await takeOne(mailbox);
  await settled();
  assertEquals(isReady, false);
  await takeOne(mailbox);
  await settled();
  assertEquals(isReady, true);
});

test("Mailbox.measure() takes any finite size >= 0 and refuses everything else", () => {
  const measure = (size: unknown) => () =>
    mailboxOf({ mailbox: { highWaterMark: 1, size: () => size as number } }).measure(take(1));
  for (const size of [0, 0.5, 1, 1e300, Number.MAX_VALUE]) assertEquals(measure(size)(), size);
  for (const size of [-1, NaN, Infinity, -Infinity, undefined, null, "1", {}, 1n]) {
    assertThrows(measure(size), RangeError, "size() must return a finite number >= 0");
  }
  assertThrows(measure(Symbol("1")), TypeError);
  assertEquals(mailboxOf({}).measure(take(1)), 1);
  assertEquals(mailboxOf({ mailbox: new CountQueuingStrategy({ highWaterMark: 2 }) }).measure(take(1)), 1);
});

test("Mailbox calls size() as a method of its strategy", () => {
  class Weighted implements QueuingStrategy<Take> {
    readonly highWaterMark = 10;
    readonly weight = 3;
    size = function (this: Weighted): number {
      return this.weight;
    };
  }
  assertEquals(mailboxOf({ mailbox: new Weighted() }).measure(take(1)), 3);
});

/** Options that no mailbox can have, and the error that says so. */
const wrong: [MailboxOptions<never>, typeof TypeError | typeof RangeError, string][] = [
  [{ capacity: 1, mailbox: { highWaterMark: 1 } }, TypeError, "both capacity and mailbox"],
  [{ capacity: 1, mailbox: {} }, TypeError, "both capacity and mailbox"],
  ...[0, -1, NaN, -Infinity].flatMap((mark): typeof wrong => [
    [{ capacity: mark }, RangeError, `Cannot use ${mark} as capacity`],
    [{ mailbox: { highWaterMark: mark } }, RangeError, "it must be a number > 0 or Infinity"],
  ]),
  [{ maxWaiting: -1 }, RangeError, "as maxWaiting: it must be a number >= 0"],
  [{ maxWaiting: NaN }, RangeError, "as maxWaiting: it must be a number >= 0"],
  [{ mailbox: { highWaterMark: 1, size: 5 as never } }, TypeError, "mailbox.size must be a function"],
];

test("checkMailboxOptions() throws for invalid options, and spawn() does so before calling the factory", async () => {
  await using system = new ActorSystem();
  for (const [options, errorClass, text] of wrong) {
    assertThrows(() => checkMailboxOptions(options), errorClass, text);
    const factory = (): never => {
      throw new Error("The factory was called");
    };
    assertThrows(() => system.spawn(factory, options as SpawnOptions<AnyMessage>), errorClass, text);
  }
  assertEquals(system.actors, []);
});

test("checkMailboxOptions() accepts an infinite or fractional capacity, and a maxWaiting of 0 or Infinity", () => {
  const right: MailboxOptions<never>[] = [
    {},
    { capacity: Infinity },
    { capacity: 0.5 },
    { capacity: 1, maxWaiting: 0 },
    { maxWaiting: Infinity },
    { mailbox: {} },
    { mailbox: new ByteLengthQueuingStrategy({ highWaterMark: 16 }) as QueuingStrategy<never> },
  ];
  for (const options of right) checkMailboxOptions(options);
});

test("Mailbox gives a bare message size 1, and clear() wraps it in an envelope", async () => {
  const mailbox = mailboxOf({ capacity: 3 });
  mailbox.accept(take(1));
  mailbox.accept(letter(2));
  assertEquals([mailbox.queued, mailbox.desiredSize], [2, 1]);
  assertEquals(numberOf(await takeOne(mailbox)), 1);
  mailbox.accept(take(3));
  assertEquals(mailbox.desiredSize, 1);
  assertEquals((await clear(mailbox)).map(({ message, size }) => [(message as Take).n, size]), [[2, 1], [3, 1]]);
});

test("Mailbox.taken counts dequeued messages but not cleared ones", async () => {
  const mailbox = mailboxOf({ capacity: 3 });
  for (const n of [1, 2, 3]) mailbox.accept(letter(n));
  mailbox.senderQueue.wait(new Waiter(letter(4)));
  assertEquals([mailbox.taken, mailbox.waiting, mailbox.used], [0, 1, 3]);
  await takeOne(mailbox);
  mailbox.senderQueue.resume();
  mailbox.push(turn());
  assertEquals([mailbox.taken, mailbox.waiting, mailbox.used], [1, 0, 3]);
  await takeAll(mailbox);
  assertEquals([mailbox.taken, mailbox.used], [5, 0]);
  for (const n of [6, 7]) {
    mailbox.accept(letter(n, 2));
    await settled();
    assertEquals([mailbox.taken, mailbox.used], [n - 1, 2]);
    await takeAll(mailbox);
  }
  assertEquals(mailbox.taken, 7);
  for (const n of [8, 9]) mailbox.accept(letter(n));
  await takeOne(mailbox);
  await clear(mailbox);
  assertEquals([mailbox.taken, mailbox.queued, await takeOne(mailbox)], [8, 0, undefined]);
});
