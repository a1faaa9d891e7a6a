import { connect } from "latticework/client";
import type { Exchange, Functions } from "./functions.ts";

const nodes = (await (await fetch("/nodes.json")).json()) as string[];
const client = await connect<Functions>({ nodes });
const chat = client.get("chat", "welcome");
const status = document.querySelector("#status")!;
const input = document.querySelector("input")!;
const ask = document.querySelector<HTMLButtonElement>("#ask")!;
const stop = document.querySelector<HTMLButtonElement>("#stop")!;

let exchanges: readonly Exchange[] = [];
/** The answer that is being written. */
let draft = { id: "", pid: 0, text: "" };

async function followState(): Promise<void> {
  for await (const state of chat.watch()) {
    exchanges = state.exchanges;
    show();
  }
}

/** A task's events are kept while it runs, so a page that was reloaded gets all of them. */
async function followDraft(): Promise<void> {
  for await (const event of chat.events()) {
    if (event.type === "gap") return followDraft();
    if (event.type === "begun") draft = { ...event.data, text: "" };
    else draft.text += event.data;
    show();
  }
}

function answerOf({ answer, status }: Exchange, id: string): string {
  if (status === "answering") return draft.id === id ? draft.text : "";
  return { done: answer, cancelled: "(stopped)", failed: `(failed: ${answer})` }[status];
}

function show(): void {
  const element = (tag: string, textContent: string) =>
    Object.assign(document.createElement(tag), { textContent });
  const items = exchanges.flatMap((exchange, index) => [
    element("dt", exchange.prompt),
    element("dd", answerOf(exchange, String(index))),
  ]);
  document.querySelector("dl")!.replaceChildren(...items);
  ask.disabled = exchanges.at(-1)?.status === "answering";
  stop.disabled = !ask.disabled;
  const hasBegun = ask.disabled && draft.id === String(exchanges.length - 1);
  status.textContent = hasBegun ? `Process ${String(draft.pid)} is answering.` : "";
}

function showError(error: unknown): void {
  status.textContent = String(error);
}

input.form!.addEventListener("submit", (event) => {
  event.preventDefault();
  const prompt = input.value;
  input.value = "";
  chat.ask(prompt).catch((error: unknown) => {
    input.value ||= prompt;
    showError(error);
  });
});
stop.addEventListener("click", () => {
  chat.stop(String(exchanges.length - 1)).catch(showError);
});
Promise.all([followState(), followDraft()]).catch(showError);
