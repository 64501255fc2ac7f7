// The law in real time: in threads, between processes, and on each kind of connection.

import { ActorSystem } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { Threads } from "@cinema/cinema/threads";
import { assertEquals } from "@std/assert";
import { deadline } from "@std/async";
import { Authority } from "../support/certificates.ts";
import { HANG_MS } from "../support/patience.ts";
import { needs } from "../support/permissions.ts";
import { Program, runProgram } from "../support/program.ts";
import { recordLog } from "../support/recorded_log.ts";
import { DIFFERENCES } from "./differences.ts";
import { keyedStage } from "./keyed_stage.ts";
import { assertLaw } from "./law.ts";
import { assertLawOver } from "./over_connection.ts";
import { remoteStages, serve } from "./stage.ts";
import { Hosts } from "./thread.ts";
import "../support/dirty_buffers.ts";

needs("net", "read", "run");

Deno.test("the programs observe what they should in threads", async () => {
  using _ = recordLog();
  await using system = new ActorSystem({ askTimeout: HANG_MS });
  await using threads = await Threads.start(Hosts, { count: 2, askTimeout: HANG_MS });
  serve(system, threads.node, []);
  await using entities = await Entities.open(system, { node: threads.node });
  const stages = [...remoteStages("node", system, threads.client), keyedStage(entities)];
  await assertLaw(stages, (running) => deadline(running, HANG_MS));
});

Deno.test("the programs observe what they should between two processes with --allow-net alone", async () => {
  const flags = ["--allow-net", `--preload=${import.meta.resolve("../support/dirty_buffers.ts")}`];
  await using server = new Program(...flags, "tests/transparency/server.ts");
  const result = await runProgram(...flags, "tests/transparency/client.ts", await server.until("127.0.0.1:"));
  assertEquals(result, { code: 0, stdout: "The law holds\n", stderr: "" });
});

Deno.test("the programs observe what they should with a key", async () => {
  await assertLawOver("127.0.0.1", { key: crypto.randomUUID().repeat(2) });
});

Deno.test("the programs observe what they should over TLS", async () => {
  const authority = await Authority.create("authority");
  await assertLawOver("127.0.0.1", { tls: { ...await authority.issue("node"), ca: authority.cert } });
});

Deno.test("the manual has a row for each difference that the law allows", async () => {
  const page = await Deno.readTextFile(
    new URL("../../examples/guide/reference/remote_actors_and_clusters.md", import.meta.url),
  );
  assertEquals(DIFFERENCES.map(({ name }) => name).filter((name) => !page.includes(`\n| ${name} `)), []);
});
