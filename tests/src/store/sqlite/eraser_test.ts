import { assertEquals, assertThrows } from "@std/assert";
import { DatabaseSync } from "node:sqlite";
import { eraseStep } from "../../../../src/store/sqlite/eraser.ts";
import { RawDatabaseFile } from "../../../../src/store/sqlite/raw_file.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";

needs("read", "write");

const PAGE_BYTES = 512;

Deno.test("eraseStep() throws and changes nothing if a damaged page header declares a row as unused", () =>
  inFolder(async (folder) => {
    const path = `${folder}/store.db`;
    {
      using database = new DatabaseSync(path);
      database.exec(`pragma page_size = ${PAGE_BYTES}; pragma auto_vacuum = incremental;
        create table note(text); insert into note values ('kept')`);
    }
    using stack = new DisposableStack();
    const file = stack.adopt(new RawDatabaseFile(path), (held) => held.release());
    assertEquals(eraseStep(file, 1), "done");

    // The table is on page 3. Bytes 5 and 6 of a page say where its rows start.
    const damaged = await Deno.readFile(path);
    new DataView(damaged.buffer).setUint16(2 * PAGE_BYTES + 5, PAGE_BYTES);
    file.write(0, damaged);
    assertThrows(() => eraseStep(file, 1), Error, "Page 3 is damaged");
    assertEquals(await Deno.readFile(path), damaged);
  }));
