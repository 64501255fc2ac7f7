// A handler passes on a request that has arrived as protobuf.

import { assertEquals, assertRejects } from "@std/assert";
import protobuf from "protobufjs";
import { ActorSystem, ask, MethodActor, tell } from "../../../mod.ts";
import { CodecTable } from "../../../remote/codec/protocol.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import "../../support/dirty_buffers.ts";

class Worker extends MethodActor {
  take(order: object): object {
    return { ...order };
  }
}

/** The type `Order` of a schema, and the request that a server decodes from `fields`. */
function receive(schema: string, fields: object) {
  const Order = protobuf.parse(schema).root.lookupType("Order");
  const codecs = CodecTable.of(protocol({ take: { name: "Order", request: Order } } as never)).get("take")!;
  return { Order, order: codecs.decode(codecs.encode({ type: "take", ...fields })) as unknown as protobuf.Message };
}

/** Follows the error's advice. Returns what a local actor gets, and the fields that are set after another hop. */
async function passOn(schema: string, fields: object, options: protobuf.IConversionOptions = {}) {
  await using system = new ActorSystem();
  const { Order, order } = receive(schema, fields);
  const converted = Order.toObject(order, { defaults: true, ...options });
  const local = await ask(system.spawn(() => new Worker())).take(converted);
  return { local, onWire: Order.toObject(receive(schema, converted).order) };
}

const REFUSAL = 'Cannot call take(): pass one plain object without "type", not an instance of';
const ADVICE = "Convert it with its type's toObject(message, { defaults: true })";

test("ask() and tell() refuse a protobuf message with the advice to call toObject()", async () => {
  await using system = new ActorSystem();
  const worker = system.spawn(() => new Worker());
  const { order } = receive('syntax = "proto3"; message Order { int32 cents = 1; }', {});
  class Generated extends protobuf.Message {}
  for (const caller of [ask(worker), tell(worker)]) {
    await assertRejects(() => caller.take(order), TypeError, `${REFUSAL} a protobuf type. ${ADVICE}`);
    await assertRejects(() => caller.take(new Generated()), TypeError, `${REFUSAL} Generated. ${ADVICE}`);
  }
});

test("the refusal of any other value gives no advice about protobuf", async () => {
  await using system = new ActorSystem();
  const worker = ask(system.spawn(() => new Worker()));
  class Model {
    static toObject(): void {}
  }
  class Token {
    static decode(): void {}
  }
  for (const type of [Model, Token]) {
    assertEquals((await assertRejects(() => worker.take(new type()), TypeError)).message, `${REFUSAL} ${type.name}`);
  }
  await assertRejects(() => worker.take({ __proto__: null, type: "take" }), TypeError, 'without "type"');
});

test("ask(addr).send() with a protobuf message advises to use the address", async () => {
  await using system = new ActorSystem();
  const worker = ask(system.spawn(() => new Worker())) as unknown as { send(message: object): Promise<unknown> };
  await assertRejects(() => worker.send(new protobuf.Message()), TypeError, "Use the address");
});

test("toObject() with defaults keeps the zeros of proto3, and the presence of optional and nested fields", async () => {
  const schema = `syntax = "proto3"; message Item { bool gift = 1; }
    message Order { int32 cents = 1; optional int32 tip = 2; optional int32 fee = 3; Item item = 4; Item extra = 5; }`;
  assertEquals(await passOn(schema, { cents: 0, tip: 0, item: { gift: false } }), {
    local: { cents: 0, tip: 0, item: { gift: false }, extra: null },
    onWire: { tip: 0, item: {} },
  });
});

test("toObject() with defaults keeps the choice of a oneof, and names that choice only on request", async () => {
  const schema = 'syntax = "proto3"; message Order { oneof payment { int32 cash = 1; string card = 2; } }';
  assertEquals(await passOn(schema, { cash: 0 }), { local: { cash: 0 }, onWire: { cash: 0 } });
  assertEquals(await passOn(schema, { cash: 0 }, { oneofs: true }), {
    local: { cash: 0, payment: "cash" },
    onWire: { cash: 0 },
  });
});

test("toObject() sets the absent scalar fields of proto2 and of editions, unless defaults is left out", async () => {
  for (const [header, label] of [['syntax = "proto2"', "optional"], ['edition = "2023"', ""]]) {
    const schema = `${header}; message Order { ${label} int32 count = 1 [default = 7]; ${label} int32 tip = 2; }`;
    assertEquals(await passOn(schema, { tip: 0 }), { local: { count: 7, tip: 0 }, onWire: { count: 7, tip: 0 } });
    assertEquals(await passOn(schema, { tip: 0 }, { defaults: false }), { local: { tip: 0 }, onWire: { tip: 0 } });
  }
});
