/**
 * The latest release, which has no meta, opens a store with meta, and takes the inbox rows of a `Caller` with meta. It
 * is a part of `deno task test:slow rolling`, and runs itself in that release.
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import * as cinema from "@cinema/cinema";
import { Caller, Entities, SqliteStore, workflow, type WorkflowContext } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { assertMetaContinues, writeMeta } from "../src/workflow/fixtures/meta.ts";
import { LATEST_RELEASE } from "../support/releases.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const PROGRAM = "tests/rolling/old_meta.ts";
const FIXTURE = "tests/src/workflow/fixtures/meta.ts";

interface Go extends cinema.Message {
  readonly type: "go";
  readonly value: unknown;
}

const Echoes = workflow("echo", async (input: unknown, { receive }: WorkflowContext<unknown, Go>) => {
  return { input, message: await receive("go") } as unknown;
});

async function serve([role, place]: readonly string[]): Promise<void> {
  if (role === "file") await assertMetaContinues(await SqliteStore.open(place!));
  else (await Entities.open(place!, { listen: "127.0.0.1" })).host(Echoes);
  console.log("ok");
  await Deno.stdin.readable.pipeTo(new WritableStream());
}

async function checkFile(cwd: string): Promise<void> {
  const path = `${cwd}/store.db`;
  {
    await using store = await SqliteStore.open(path);
    await writeMeta(store);
  }
  await using old = new ReleasedProcess({ cwd, program: PROGRAM }, "file", path);
  assertEquals(await old.read(), "ok");
  console.log(`ok: ${LATEST_RELEASE} continues the work in a store with meta`);
}

async function checkInbox(cwd: string): Promise<void> {
  await using server = await PostgresServer.start();
  await using old = new ReleasedProcess({ cwd, program: PROGRAM }, "replica", server.url);
  assertEquals(await old.read(), "ok");
  await using caller = await Caller.open(server.url);
  for (const [key, value] of Object.entries({ none: undefined, plain: [7], older: NaN, tagged: [new Date(7)] })) {
    const message = { type: "go", value: value || null } as const;
    await cinema.withMeta({ requestId: key }, async () => {
      await caller.start(Echoes, key, value);
      await caller.tell(Echoes, key, message, { idempotencyKey: "1" });
    });
    const { input, message: received } = await caller.result(Echoes, key, { timeout: 60_000 }) as Record<
      string,
      unknown
    >;
    assertEquals({ input, received }, { input: value, received: message });
  }
  console.log(`ok: a replica of ${LATEST_RELEASE} takes the starts and tells of a Caller with meta`);
}

if (Deno.args.length > 0) await serve(Deno.args);
else {
  await using latest = await releaseOf(LATEST_RELEASE, PROGRAM);
  await Deno.copyFile(FIXTURE, `${latest.folder}/${FIXTURE}`);
  await checkFile(latest.folder);
  await checkInbox(latest.folder);
}
Deno.exit();
