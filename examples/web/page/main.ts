/**
 * The page. It has no code for reconnecting, resuming, retrying or removing duplicates.
 *
 * @module
 */

import { connect, httpTransport } from "@cinema/cinema/client";
import type { Api } from "../api.ts";

const element = (id: string): HTMLElement => document.getElementById(id)!;
const show = (id: string, text: string): string => element(id).textContent = text;
const complain = (error: Error): string => show("problem", error.message);

const query = new URLSearchParams(location.search);
const me = sessionStorage["name"] = query.get("name") ?? sessionStorage["name"] ??
  `Guest ${Math.floor(100 + Math.random() * 900)}`;
const transport = query.has("http") ? httpTransport : undefined; // without a WebSocket
const client = connect<Api>("/api", me, { transport, onStatus: (status) => show("status", status) });
const room = client.at("room", show("room", query.get("room") ?? "lobby"));
show("me", me);

async function showLines(): Promise<void> {
  const lines = element("lines");
  const items = room.follow({
    last: 50,
    onPresence: (all) =>
      show("present", `Here: ${all.map((one) => one.name + (one.isTyping ? " (typing)" : "")).join(", ")}`),
  });
  for await (const item of items) {
    if (item.kind === "reset" || item.event.type === "~deleted") lines.replaceChildren();
    else if (item.event.type === "said") {
      const name = Object.assign(document.createElement("b"), { textContent: item.event.user });
      lines.appendChild(document.createElement("li")).append(name, " ", item.event.text);
      lines.scrollTop = lines.scrollHeight;
    }
  }
}

async function showCount(): Promise<void> {
  for await (const count of room.live({ type: "count" })) show("count", count === 1 ? "1 line" : `${count} lines`);
}

async function showModerator(): Promise<void> {
  for await (const name of room.live({ type: "moderator" })) show("moderator", `Moderator: ${name ?? "nobody"}`);
}

async function showAnswer(key: string): Promise<void> {
  const answer = element("answer");
  const texts = new Map<string, string>(); // by step
  answer.ariaBusy = "true";
  for await (const item of client.at("answer", key).output()) {
    if (key !== sessionStorage["answer"]) return; // another question was asked
    if (item.type === "reset") texts.clear();
    else if (item.type === "begun") texts.set(item.step, ""); // a new attempt replaces the text of its step
    else if (item.type === "wrote") texts.set(item.step, texts.get(item.step) + item.chunks.join(""));
    else answer.ariaBusy = "false";
    answer.textContent = [...texts.values()].join("");
  }
}

async function ask(question: string): Promise<void> {
  const key = `${me}/${crypto.randomUUID()}`;
  await client.at("answer", key).start(question);
  sessionStorage["answer"] = key;
  showAnswer(key).catch(complain);
}

function onSubmit(id: string, submit: (text: string) => Promise<void>): void {
  const form = element(id) as HTMLFormElement;
  form.onsubmit = (event) => {
    event.preventDefault();
    const input = form.querySelector("input")!;
    const text = input.value;
    show("problem", "");
    submit(text).catch((error) => {
      input.value = `${input.value} ${text}`.trim(); // so that the user can try again
      complain(error);
    });
    form.reset();
  };
}

let isTyping = false;
function setTyping(now: boolean): void {
  if (now !== isTyping) room.setPresence(isTyping = now).catch(complain);
}

onSubmit("say", (text) => room.send({ type: "say", text }));
onSubmit("ask", ask);
element("say").oninput = ({ target }) => setTyping((target as HTMLInputElement).value !== "");
element("say").onreset = () => setTyping(false);
showLines().catch(complain);
showCount().catch(complain);
showModerator().catch(complain);
if (sessionStorage["answer"] !== undefined) showAnswer(sessionStorage["answer"]).catch(complain);
