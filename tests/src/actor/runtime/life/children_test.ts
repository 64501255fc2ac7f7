import { assertEquals, assertThrows } from "@std/assert";
import { NameTakenError } from "../../../../../mod.ts";
import type { Cell } from "../../../../../src/actor/runtime/life/cell.ts";
import { Children } from "../../../../../src/actor/runtime/life/children.ts";
import { test } from "../../../../support/pure.ts";

/** Something to tell apart; `Children` looks at no other part of it. */
function cell(name?: string, isAlive = true): Cell {
  return { isAlive, options: { name } } as Cell;
}

test("Children keeps the order of spawning", () => {
  const children = new Children();
  const [a, b, c] = [cell(), cell(), cell()];
  for (const child of [a, b, c]) children.add(child, undefined);
  assertEquals([children.list(), children.size], [[a, b, c], 3]);
  children.remove(b, undefined);
  children.add(b, undefined);
  assertEquals(children.list(), [a, c, b]);
});

test("Children.remove() removes a child at any position and is idempotent", () => {
  for (const place of [0, 1, 2]) {
    const children = new Children();
    const all = [cell("a"), cell("b"), cell("c")];
    for (const child of all) children.add(child, undefined);
    const [ended] = all.splice(place, 1);
    children.remove(ended!, undefined);
    children.remove(ended!, undefined);
    all.push(cell("d"));
    children.add(all[2]!, undefined);
    assertEquals([children.list(), children.size], [all, 3]);
  }
});

test("Children.list() is a copy", () => {
  const children = new Children();
  children.add(cell(), undefined);
  children.list().pop();
  assertEquals(children.size, 1);
});

test("Children.first(n) returns the first n living children in spawn order", () => {
  const children = new Children();
  const [a, b, c] = [cell(), cell(), cell()];
  for (const each of [a, b, c]) children.add(each, undefined);
  children.remove(a, undefined);
  assertEquals([0, 1, 2, 3].map((count) => children.first(count)), [[], [b], [b, c], [b, c]]);
});

test("Children.checkName() throws for the name of a living child, and accepts it once the child is removed", () => {
  const children = new Children();
  const child = cell();
  children.add(child, "a");
  assertThrows(() => children.checkName("a"), NameTakenError, 'Cannot spawn "a": a running sibling has that name');
  children.checkName("b");
  children.remove(child, "a");
  children.checkName("a");
});

test("Children.checkName() says when the child that has the name is stopping", () => {
  const children = new Children();
  children.add(cell("other"), "other");
  children.add(cell("a", false), "a");
  const text = 'Cannot spawn "a": a sibling that is still stopping has that name';
  assertThrows(() => children.checkName("a"), NameTakenError, text);
  assertThrows(() => children.checkName("other"), NameTakenError, "a running sibling has that name");
});

test("Children.checkName() throws for a name that is empty or contains a slash", () => {
  for (const name of ["", "/", "a/b"]) assertThrows(() => new Children().checkName(name), TypeError, `"${name}"`);
  for (const name of ["__proto__", "constructor", " ", "ünï", "."]) new Children().checkName(name);
});

test("Children.checkName() finds a taken name without scanning the siblings", () => {
  const children = new Children();
  let looks = 0;
  for (let i = 0; i < 1_000; i++) {
    const sibling = cell(`user-${i}`);
    Object.defineProperty(sibling, "isAlive", { get: () => (looks++, true) });
    children.add(sibling, `user-${i}`);
  }
  for (const name of ["user-0", "user-999"]) assertThrows(() => children.checkName(name), NameTakenError);
  assertEquals(looks, 2);
});
