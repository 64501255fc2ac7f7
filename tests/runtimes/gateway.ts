// The chat of examples/guide/web/live_pages.md, word for word, with real schemas and the server of each runtime.

import { assertEquals } from "@std/assert";
import { blocks, read } from "./pages.ts";
import type { Project } from "./project.ts";

/** The files that the manual leaves to its reader. */
const YOURS = {
  "users.ts": `export const userOf = (token?: string) =>
  token === "secret" ? { id: "ada", name: "Ada", rooms: ["lobby"] } : undefined;`,
  "view.ts": `import process from "node:process";
const seen = new Set<string>();
const see = (what: string) => seen.add(what).size === 2 && (console.log([...seen].sort().join()), process.exit());
export const freshToken = () => Promise.resolve("secret");
export const clear = () => {};
export const show = (user: string, text: string) => see(user + " " + text);
export const showUsers = (names: string[]) => names.length > 0 && see(names.join());`,
};

const TYPES = { "Deno": "@types/node", "Node.js": "ws@8.23.4 @types/ws @types/node", "Bun": "@types/bun" };

/** Serves the chat in a project that has the package, and uses it as a page and over plain HTTP. */
export async function testGateway(project: Project): Promise<void> {
  const { name } = project.runtime;
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  listener.close();
  const url = `http://127.0.0.1:${port}/api`;
  const files = blocks(await read("examples/guide/web/live_pages.md"), "ts ignore").flatMap((code) => {
    const local = code.replace("port: 8000", `port: ${port}`).replace('"/api"', `"${url}"`)
      .replace("listen(8000", `listen(${port}`);
    return /^\/\/ (\w+\.ts)/.exec(code)?.slice(1).map((file) => [file, local]) ?? [];
  });
  const server = { "Deno": "deno.ts", "Node.js": "node.ts", "Bun": "bun.ts" }[name];
  const main = `import "./${server}";\nsetTimeout(() => console.log("serving"), 100);`;
  await project.write({ ...Object.fromEntries(files), ...YOURS, "main.ts": main });
  await project.sh(`${name === "Bun" ? "bun add" : "npm install"} zod@4.7.4 typescript ${TYPES[name]}`);
  const flags = `--noEmit --strict --skipLibCheck --module preserve --target esnext --allowImportingTsExtensions`;
  const tsc = `npx tsc --ignoreConfig ${flags} --types ${name === "Bun" ? "bun" : "node"}`;
  await project.sh(`${name === "Deno" ? "deno check" : tsc} page.ts ${server}`);

  await using _ = await project.start("main.ts");
  assertEquals(await project.run("page.ts"), "Ada,ada Hello");

  const headers = { "authorization": "Bearer secret", "content-type": "application/json", "idempotency-key": "1" };
  const post = async (body: BodyInit, more = {}) => {
    const response = await fetch(`${url}/room/lobby`, { method: "POST", body, headers: { ...headers, ...more } });
    return [response.status, (await response.json()).error?.outcome];
  };
  const say = (text: string) => JSON.stringify({ type: "say", text });
  for (const _ of [1, 2]) assertEquals(await post(say("Again")), [200, undefined]);
  assertEquals(await post(say("x".repeat(2_001))), [400, "refused"]);
  assertEquals(await post(new Blob([say("x".repeat(65_536))]).stream()), [413, "refused"]);
  assertEquals(await post(say("Hi"), { origin: "https://evil.example" }), [403, "refused"]);
  let events = "";
  const stream = (await fetch(`${url}/room/lobby`, { headers })).body!.pipeThrough(new TextDecoderStream());
  for await (const text of stream) if ((events += text).includes("Again")) break;
  assertEquals(events.match(/Hello|Again/g), ["Hello", "Again"]);

  // On `Deno.serve`, a gateway takes no WebSockets. The other runtimes refuse a large frame themselves.
  if (name === "Deno") return;
  for (
    const [frame, codes] of [
      ['{"op":"hello"}', [4401]],
      [new Uint8Array(1), [4400]],
      [" ".repeat(65_537), [4413, 1009, 1006]],
    ] as const
  ) {
    const socket = new WebSocket(url.replace("http", "ws"), "cinema.1");
    socket.onopen = () => socket.send(frame);
    const { code } = await new Promise<CloseEvent>((resolve) => socket.onclose = resolve);
    assertEquals((codes as readonly number[]).includes(code), true, `${code}`);
  }
  assertEquals(await post(say("Again")), [200, undefined]);
}
