/**
 * A code block that the reader can edit and run. Each run gets a new Worker, which `../../runner/` implements.
 *
 * @module
 */

import { withBase } from "vitepress";
import { defineComponent, h, onMounted, onUnmounted, ref, shallowRef, type VNode } from "vue";
import type { RunnerMessage } from "../../runner/report.ts";
import { highlight } from "./edited_code.ts";

const RUN_MAX_SECONDS = 30;
const INVITATION = "You can edit this program, and run it with Ctrl+Enter. Its types are not checked here.";

function spanOf({ kind, text }: RunnerMessage): VNode {
  return h("span", { class: [kind, { table: /^ *┌/.test(text) }] }, `${text}\n`);
}

/** Wraps the highlighted code block in its slot. */
export const RunnableProgram = defineComponent((_props, { slots }) => {
  const element = ref<HTMLElement>();
  const worker = shallowRef<Worker>();
  const output = ref<RunnerMessage[]>([]);
  const status = ref(INVITATION);
  const isEdited = ref(false);
  const code = (): HTMLElement => element.value!.querySelector("code")!;
  let original: Node;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function stop(reason: string): void {
    clearTimeout(timer);
    worker.value?.terminate();
    worker.value = undefined;
    status.value = reason;
  }

  function receive(message: RunnerMessage): void {
    if (message.kind === "end") stop(message.text);
    else output.value.push(message);
  }

  function run(): void {
    stop("Running…");
    output.value = [];
    worker.value = new Worker(withBase("/runner.js"), { type: "module" });
    worker.value.onmessage = ({ data }) => receive(data);
    worker.value.onerror = (event) => {
      event.preventDefault();
      // An error with a message was thrown in the Worker, which reports it with its line.
      if (!event.message) stop("Cannot load the library. The connection may be down, or this browser too old.");
    };
    worker.value.postMessage(code().innerText);
    timer = setTimeout(() => stop(`Stopped after ${RUN_MAX_SECONDS} seconds.`), RUN_MAX_SECONDS * 1_000);
  }

  function reset(): void {
    stop(INVITATION);
    output.value = [];
    // The browser's undo history refers to the edited element, so an undo must not find that in the page.
    code().replaceWith(original.cloneNode(true));
    isEdited.value = false;
    // The Reset button disappears, and the focus would leave this program, whose keys would then do nothing.
    element.value!.querySelector<HTMLElement>(".run")!.focus();
  }

  function onInput(): void {
    isEdited.value = true;
    highlight(code());
  }

  function onKeydown(event: KeyboardEvent): void {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    run();
  }

  onMounted(() => {
    const attributes = { role: "textbox", "aria-label": "Program", spellcheck: "false", autocapitalize: "off" };
    for (const [name, value] of Object.entries(attributes)) code().setAttribute(name, value);
    code().setAttribute("contenteditable", "plaintext-only");
    // Firefox before 136 does not know that value.
    if (!code().isContentEditable) code().setAttribute("contenteditable", "true");
    original = code().cloneNode(true);
  });
  onUnmounted(() => stop(""));

  return () =>
    h("div", { class: ["program", { edited: isEdited.value }], ref: element, onInput, onKeydown }, [
      slots.default!(),
      h("div", { class: "controls" }, [
        h("button", {
          class: "run",
          onClick: () => worker.value ? stop("Stopped.") : run(),
        }, worker.value ? "Stop" : "Run"),
        isEdited.value && h("button", { class: "reset", onClick: reset }, "Reset"),
        h("span", { role: "status" }, status.value),
      ]),
      h("pre", { role: "log" }, output.value.map(spanOf)),
    ]);
});
