import { connect } from "latticework/client";
import { bindTextarea } from "../notes/bind-textarea.ts";
import type { Functions } from "./functions.ts";

void navigator.serviceWorker.register("/service-worker.js", { type: "module" });
const status = document.querySelector("#status")!;
const input = document.querySelector("input")!;

const client = await connect<Functions>({
  nodes: [`ws://${location.host}/lattice`],
  offline: {
    name: "field-notes",
    onSettled({ input: species, error }) {
      status.textContent = `${String(species)}: ${error?.message ?? "reported"}`;
    },
  },
});
const survey = await client.open("survey", "marsh");
const { notes, sightings } = survey.state;
bindTextarea(document.querySelector("textarea")!, notes);

input.form!.addEventListener("submit", (event) => {
  event.preventDefault();
  status.textContent = `${input.value}: kept until there is a connection`;
  // `onSettled` tells how it ends, also after a reload.
  client
    .get("survey", "marsh")
    .report(input.value)
    .catch(() => undefined);
  input.value = "";
});

function showSightings(): void {
  const items = sightings.map((textContent) =>
    Object.assign(document.createElement("li"), { textContent }),
  );
  document.querySelector("ul")!.replaceChildren(...items);
}
sightings.observe(showSightings);
showSightings();

status.textContent = client.status().connected ? "connected" : "disconnected";
for await (const { type } of client.events()) status.textContent = type;
