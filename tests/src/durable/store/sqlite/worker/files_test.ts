import { assertEquals } from "@std/assert";
import { split } from "../../../../../../src/durable/store/sqlite/worker/files.ts";

Deno.test("split() returns the drive root, not the drive's current folder, for a file at the root", () => {
  const paths = ["D:\\a.db", "D:\\data\\a.db", "/a.db", "data/a.db", "a.db"];
  assertEquals(paths.map((path) => split(path)[0]), ["D:/", "D:\\data", "/", "data", "."]);
});
