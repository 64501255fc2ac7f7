import { randomBytes } from "node:crypto";
import { gunzipSync } from "node:zlib";
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { Program, runProgram } from "../support/program.ts";

needs("net", "read", "run");

Deno.test("upload/: a web process passes uploads to a worker", async (t) => {
  await using worker = new Program("--allow-net", "examples/upload/worker.ts", "0");
  const [, command] = (await worker.until("In another terminal")).split("deno run ");
  await using web = new Program(...command!.split(" "));
  const [url] = /http:\S+/.exec(await web.until("Try: curl"))!;

  /** Starts an upload that never ends, and waits for its first progress. `read` is the body of the response. */
  async function startUpload(name: string, signal: AbortSignal | null = null): Promise<{ read: Promise<unknown> }> {
    const body = new ReadableStream({ pull: (controller) => controller.enqueue(randomBytes(65_536)) });
    const response = await fetch(url + name, { method: "PUT", body, signal });
    const read = response.body!.pipeTo(new WritableStream());
    await web.until(`/${name}: 1 MB`);
    return { read };
  }

  await t.step("an upload reports progress before its end, and can be aborted", async () => {
    const stop = new AbortController();
    const { read } = await startUpload("aborted", stop.signal);
    stop.abort();
    await assertRejects(() => read);
  });

  await t.step("a file above the size limit of a message comes back compressed", async () => {
    const file = new Uint8Array(17_500_000);
    for (let at = 0; at < file.length; at += 1_000) file[at] = at % 251;
    const response = await fetch(`${url}large`, { method: "PUT", body: file });
    assert(gunzipSync(await response.bytes()).equals(file));
    await web.until("/large: 17 MB");
    await web.until("/large: all 17500000 bytes");
  });

  await t.step("when the worker is killed, the response fails, and later ones get 503, which is logged", async () => {
    const { read } = await startUpload("cut");
    await Promise.all([assertRejects(() => read), worker[Symbol.asyncDispose]()]);
    const response = await fetch(url, { method: "PUT", body: "text" });
    await response.body?.cancel();
    assertEquals(response.status, 503);
    await web[Symbol.asyncDispose]();
    assertMatch((await web.ended()).stderr, /^\/: answered 503: \w/m);
  });
});

Deno.test("upload/ reports a port in use or a malformed seed in one line", async () => {
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  for (const [file, port] of [["worker.ts", taken.addr.port], ["web.ts", 0]]) {
    const { code, stderr } = await runProgram("--allow-net", `examples/upload/${file}`, `${port}`);
    assertMatch(stderr, /^Cannot .*\n$/);
    assertEquals(code, 1);
  }
});
