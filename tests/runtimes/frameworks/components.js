// Renders the manual's component for React or Svelte on the server, hydrates it, and clicks through a refund.

import { deepStrictEqual, match, notStrictEqual } from "node:assert";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { build } from "esbuild";
import { Window } from "happy-dom";
import { compile } from "svelte/compiler";

const framework = process.argv[2];
const [first, second] = [crypto.randomUUID(), crypto.randomUUID()];

const REACT = `import { createElement as h, StrictMode } from "react"; import { Refund } from "./refund.tsx";
  const page = (id) => h(StrictMode, null, h(Refund, { id }));`;
const ENTRIES = {
  react: {
    server: `${REACT} import { renderToString } from "react-dom/server.browser";
      export default (id) => renderToString(page(id));`,
    client: `${REACT} import { hydrateRoot } from "react-dom/client";
      export default (target, id) => {
        const root = hydrateRoot(target, page(id));
        return { show: (id) => root.render(page(id)), unmount: () => root.unmount() };
      };`,
  },
  svelte: {
    server: `import { render } from "svelte/server"; import Refund from "./Refund.svelte";
      export default (id) => render(Refund, { props: { id } }).body;`,
    client: `import { hydrate, unmount } from "svelte"; import { fromStore, writable } from "svelte/store";
      import Refund from "./Refund.svelte";
      export default (target, first) => {
        const id = fromStore(writable(first));
        const root = hydrate(Refund, { target, props: { get id() { return id.current; } } });
        return { show: (next) => id.current = next, unmount: () => unmount(root) };
      };`,
  },
};

async function load(side) {
  const svelte = async ({ path }) => ({ contents: compile(await readFile(path, "utf8"), { generate: side }).js.code });
  await build({
    stdin: { contents: ENTRIES[framework][side], resolveDir: "." },
    outfile: `built_${framework}_${side}.js`,
    bundle: true,
    format: "esm",
    jsx: "automatic",
    platform: side === "client" ? "browser" : "node",
    logLevel: "error",
    plugins: [{ name: "svelte", setup: (build) => build.onLoad({ filter: /\.svelte$/ }, svelte) }],
  });
  return (await import(`./built_${framework}_${side}.js`)).default;
}

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const complaints = [];
console.error = console.warn = globalThis.alert = (...args) => complaints.push(args);
globalThis.location = new URL(`http://127.0.0.1:${process.env.PORT}`);
const bodies = [];
const online = fetch;
globalThis.fetch = (url, init) => (bodies.push(init.body), online(url, init));
// A body has its frames as texts within JSON.
const count = (op) => bodies.join().replaceAll("\\", "").split(`"op":"${op}"`).length - 1;

const html = (await load("server"))(first);
match(html, /Connecting/);
await pause(100);
deepStrictEqual(bodies, []);

const window = new Window();
for (const name of ["document", "Element", "Node", "Text", "Comment", "HTMLElement", "HTMLMediaElement"]) {
  globalThis[name] = window[name];
}
globalThis.window = window;
const target = window.document.body.appendChild(window.document.createElement("div"));
target.innerHTML = html;
const page = (await load("client"))(target, first);

async function until(isDone) {
  for (const end = Date.now() + 60_000; !isDone(); await pause(10)) {
    if (Date.now() > end) throw new Error(`Not ${isDone}: ${target.innerHTML} ${complaints}`);
  }
}
const shows = (text) => until(() => text.test(target.textContent.trim()));

await shows(/^Request a refund$/);
target.querySelector("button").click();
await shows(/^Refund 20 euros\?\s*Approve$/);
const button = () => target.querySelector("button");
const click = (detail) => button().dispatchEvent(new window.MouseEvent("click", { bubbles: true, detail }));
const firstButton = button();
click(1);
await Promise.resolve();
deepStrictEqual(button().disabled, true);
await shows(/^Pay now\?\s*Approve$/);
notStrictEqual(button(), firstButton, "A button that keeps the focus lets a held key approve the next question");
// The next question has appeared in the middle of a double click.
click(2);
await Promise.resolve();
deepStrictEqual(button().disabled, false);
click(1);
await shows(/^Refunded$/);
deepStrictEqual([count("live"), count("end")], [1, 0]);
page.show(second);
await shows(/^Request a refund$/);
button().click();
await shows(/^Refund 20 euros\?\s*Approve$/);
click(1);
await shows(/^Pay now\?\s*Approve$/);
const repair = (action) => online(new URL(`/repair/${second}/${action}`, location), { method: "POST" });
await repair("cancel");
await shows(/^The refund was stopped$/);
await repair("rerun");
await shows(/^Refund 20 euros\?\s*Approve$/);
await until(() => !button().disabled);
page.unmount();
await until(() => count("end") === 2);
deepStrictEqual([count("live"), complaints], [2, []]);
console.log("approved");
process.exit();
