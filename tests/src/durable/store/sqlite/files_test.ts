import { assertEquals } from "@std/assert";
import { split } from "../../../../../src/durable/store/sqlite/worker/files.ts";

Deno.test("a file at the root of a drive is in that root, and not in the drive's current folder", () => {
  const paths = ["D:\\a.db", "D:\\data\\a.db", "/a.db", "data/a.db", "a.db"];
  assertEquals(paths.map((path) => split(path)[0]), ["D:/", "D:\\data", "/", "data", "."]);
});
