/**
 * CodeMirror with the usual client of Yjs. Nothing here knows of Cinema.
 *
 * @module
 */

import { EditorView, keymap } from "@codemirror/view";
import { yCollab, yUndoManagerKeymap } from "y-codemirror.next";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";

const query = new URLSearchParams(location.search);
const doc = new Y.Doc();
const url = `${location.origin.replace("http", "ws")}/documents`;
const provider = new WebsocketProvider(url, query.get("document") ?? "notes", doc);
provider.awareness.setLocalStateField("user", { name: query.get("name") ?? "Guest" });
provider.on("status", ({ status }) => document.querySelector("#status")!.textContent = status);

new EditorView({
  parent: document.querySelector("main")!,
  extensions: [keymap.of(yUndoManagerKeymap), EditorView.lineWrapping, yCollab(doc.getText(), provider.awareness)],
}).focus();
