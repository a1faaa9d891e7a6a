/** Two editors that know nothing of each other: each has a connection of its own. */
import { connect } from "latticework/client";
import Quill from "quill";
import QuillCursors from "quill-cursors";
import { QuillBinding } from "y-quill";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";
import { bindTextarea } from "./bind-textarea.ts";
import type { Functions } from "./functions.ts";

const address = `ws://${location.host}/lattice`;

// A textarea, by `client.open`.
const client = await connect<Functions>({ nodes: [address] });
const note = await client.open("note", "welcome");
bindTextarea(document.querySelector("textarea")!, note.state.body);
const showStatus = (): void => {
  const editors = `${String(note.awareness.getStates().size)} editors`;
  document.querySelector("#status")!.textContent =
    `${editors}, ${note.isSaved ? "saved" : "saving"}`;
};
note.awareness.on("change", showStatus);
note.on("status", showStatus);
showStatus();

// Quill, by `y-websocket`.
const doc = new Y.Doc();
// Without `disableBc`, another tab would hand its outdated copy to one that has just reloaded.
const provider = new WebsocketProvider(`${address}/yjs`, "note/welcome", doc, { disableBc: true });
provider.on("closed", ({ code }) => {
  if (code === 4409) location.reload();
});
provider.awareness.setLocalStateField("user", {
  name: `Guest ${String(doc.clientID % 100)}`,
  color: "#b4451f",
});
Quill.register("modules/cursors", QuillCursors);
const formats = ["bold", "italic", "underline", "link"];
const quill = new Quill("#rich", {
  theme: "snow",
  formats,
  modules: { cursors: true, toolbar: formats },
});
new QuillBinding(doc.getText("body"), quill, provider.awareness);
