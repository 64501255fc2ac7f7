// Hot reload finds the entities that it replaces by the identity of their store.

import { assertEquals } from "@std/assert";
import { resolve } from "node:path";
import { parseStoreLocation, storeIdentityOf } from "../../../../src/entities/opening/store_location.ts";
import { needs } from "../../../support/permissions.ts";

needs("read");

Deno.test("all spellings of a path name the same store", () => {
  for (const path of ["a.db", "./a.db", "data/../a.db", "data//./a.db", "../a.db", "/../a.db", "/x/..y/%20 #?.db"]) {
    assertEquals(storeIdentityOf(parseStoreLocation(path)), resolve(path), path);
  }
});
