/// <reference lib="dom" />
import { connect } from "@cinema/cinema/client";
import type { api } from "./server.ts";

location.hash ||= crypto.randomUUID(); // the id of the order survives a reload
const order = connect<typeof api>(`${location.origin}/api`).at("order", location.hash.slice(1));

document.querySelector("button")!.onclick = () => order.start(1);
for await (const { kind, shown } of order.live({ type: "status" })) {
  document.querySelector("output")!.value = kind === "undone" ? "Sorry, that failed" : String(shown ?? "");
}
