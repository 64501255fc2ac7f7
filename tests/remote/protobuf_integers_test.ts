import { assertEquals, assertThrows } from "@std/assert";
import protobuf from "protobufjs";
import { protocol } from "../../remote/mod.ts";
import { CodecTable } from "../../remote/protocol.ts";

/** The codecs of a message `M` with these fields, which is its own reply. */
function codecsOf(fields: string) {
  const type = protobuf.parse(`syntax = "proto3"; enum E { A = 0; } message M { ${fields} }`).root.lookupType("M");
  const codecs = CodecTable.of(protocol({ m: { name: "M", request: type, reply: type } } as never)).get("m")!;
  const carry = (fields: object) => codecs.decode(codecs.encode({ type: "m", ...fields })) as { n?: unknown };
  return { codecs, carry };
}

Deno.test("each integer type carries its whole range, and refuses what lies outside", { permissions: "none" }, () => {
  for (
    const [types, least, most, below, above] of [
      [["int32", "sint32", "sfixed32", "E"], -(2 ** 31), 2 ** 31 - 1, -(2 ** 31) - 1, 2 ** 31],
      [["uint32", "fixed32"], 0, 2 ** 32 - 1, -1, 2 ** 32],
      [["int64", "sint64", "sfixed64"], -(2 ** 63), 2 ** 63 - 1_024, -(2 ** 63) - 2_048, 2 ** 63],
      [["uint64", "fixed64"], 0, 2 ** 64 - 2_048, -1, 2n ** 64n],
    ] as const
  ) {
    for (const type of types) {
      const { carry } = codecsOf(`${type} n = 1;`);
      for (const n of [least, most]) assertEquals(Number(`${carry({ n }).n}`), n, type);
      for (const n of [below, above, NaN, Infinity, -Infinity]) assertThrows(() => carry({ n }), RangeError, `is ${n}`);
    }
  }
});

Deno.test("the error names the field, wherever it is, in a message or a reply", { permissions: "none" }, () => {
  const { codecs, carry } = codecsOf(`
    int32 n = 1; repeated uint32 list = 2; repeated M children = 3; map<string, M> named = 4;
    map<int32, string> texts = 5; oneof either { sint32 one = 6; }`);
  for (
    const [fields, text] of [
      [{ n: 2 ** 32 + 7 }, "n is 4294967303, but int32 holds only -2147483648 to 2147483647"],
      [{ list: [1, -1] }, "list[1] is -1"],
      [{ children: [{}, { children: [{ one: NaN }] }] }, "children[1].children[0].one is NaN"],
      [{ named: { ann: { n: NaN } } }, 'named["ann"].n is NaN'],
      [{ texts: { [2 ** 31]: "" } }, "texts has a key that is 2147483648"],
    ] as const
  ) {
    assertThrows(() => carry(fields), RangeError, `Cannot encode the value as protobuf: ${text}`);
    assertThrows(() => codecs.encodeReply(fields), RangeError, text);
  }
});

Deno.test("a fraction is dropped, with one warning for each field", { permissions: "none" }, () => {
  const { carry } = codecsOf("int32 n = 1; repeated int64 list = 2; double real = 3;");
  const { warn } = console;
  const warnings: string[] = [];
  console.warn = (text) => warnings.push(text);
  try {
    assertEquals([1, -0, 1.5, 2.5].map((n) => carry({ n, real: 0.5 }).n), [1, 0, 1, 2]);
    carry({ list: [1n, 3.25] });
  } finally {
    console.warn = warn;
  }
  assertEquals(warnings.map((text) => /field (\S+) .* so (\S+)/.exec(text)!.slice(1).join()), [
    "M.n,1.5",
    "M.list,3.25",
  ]);
});

Deno.test("Longs, absent fields and NaN in a double are carried as before", { permissions: "none" }, () => {
  assertEquals(codecsOf("double n = 1;").carry({ n: NaN }).n, NaN);
  const { carry } = codecsOf("int64 n = 1; M next = 2; repeated int32 list = 3; map<int32, int32> map = 4;");
  assertEquals(`${carry({ n: carry({ n: 2 ** 40 }).n, next: null }).n}`, `${2 ** 40}`);
});
