import { connect } from "latticework/client";
import type { Exchange, ToolCall } from "./conversation.ts";
import { extendDraft, noDraft } from "./draft.ts";
import type { Functions } from "./functions.ts";

const nodes = (await (await fetch("/nodes.json")).json()) as string[];
const client = await connect<Functions>({ nodes });
const chat = client.get("chat", "welcome");
const status = document.querySelector("#status")!;
const input = document.querySelector("input")!;
const ask = document.querySelector<HTMLButtonElement>("#ask")!;
const stop = document.querySelector<HTMLButtonElement>("#stop")!;

const notes: Partial<Record<Exchange["status"], string>> = {
  length: "The answer reached the model's length limit.",
  content_filter: "A content filter cut the answer short.",
  refusal: "The model refused.",
  too_many_rounds: "The model kept calling tools, and was stopped.",
  cancelled: "Stopped.",
};

let draft = noDraft;
/** Only this element changes while text streams in. */
const draftElement = element("p");
let current: Exchange | undefined;

async function followState(): Promise<void> {
  let reader = new AbortController();
  for await (const { earlier, latest } of chat.watch()) {
    const answering = latest?.status === "answering" ? latest : undefined;
    if (answering?.id !== current?.id) {
      reader.abort();
      reader = new AbortController();
      if (answering) void followDraft(answering.id, reader.signal);
    }
    current = answering;
    show(latest ? [...earlier, latest] : []);
  }
}

/** A task's events are kept while it runs, so a page that was reloaded gets all of them. */
async function followDraft(id: string, signal: AbortSignal): Promise<void> {
  draft = noDraft;
  try {
    for await (const event of chat.with({ signal }).events({ task: id })) {
      draft = extendDraft(draft, event);
      showDraft();
    }
  } catch (error) {
    if (!signal.aborted) showError(error);
  }
}

function show(exchanges: readonly Exchange[]): void {
  const items = exchanges.flatMap((exchange) => [
    element("dt", exchange.prompt),
    element("dd", ...answerOf(exchange)),
  ]);
  document.querySelector("dl")!.replaceChildren(...items);
  document.querySelector<HTMLElement>("#dropped")!.hidden = !Number(exchanges[0]?.id);
  ask.disabled = current !== undefined;
  stop.disabled = !ask.disabled;
  showDraft();
}

function showDraft(): void {
  const isUnsaved = draft.round === current?.replies.length;
  draftElement.textContent = isUnsaved ? draft.text : "";
  status.textContent = isUnsaved ? `Process ${draft.pid} is answering.` : "";
}

function answerOf(exchange: Exchange): HTMLElement[] {
  const { replies, status, error = "" } = exchange;
  const parts = replies.flatMap(({ text, calls }) => [
    element("p", text),
    element("ul", ...calls.map((call) => callOf(exchange, call))),
  ]);
  if (status === "answering") return [...parts, draftElement];
  if (replies.some(({ omittedCount }) => omittedCount))
    parts.push(element("small", "Older questions were left out to fit the model. "));
  const note = status === "failed" ? `Failed: ${error}` : notes[status];
  return note ? [...parts, element("small", note)] : parts;
}

function callOf({ id, status }: Exchange, call: ToolCall): HTMLElement {
  const item = (text: string, ...buttons: HTMLElement[]) => {
    const code = element("code", `${call.name} ${call.arguments}\n`);
    return element("li", element("span", code, text), ...buttons);
  };
  const button = (label: string, isApproved: boolean) => {
    const onclick = () => chat.decide({ id, step: call.step, isApproved }).catch(showError);
    return Object.assign(element("button", label), { onclick });
  };
  if (call.result !== undefined) return item(call.result);
  if (status !== "answering") return item(call.needsApproval ? "Not approved." : "Interrupted.");
  if (!call.needsApproval) return item("Running…");
  return item("This needs your approval.", button("Approve", true), button("Deny", false));
}

function element(tag: string, ...children: (Node | string)[]): HTMLElement {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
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
  chat.stop(current!.id).catch(showError);
});
followState().catch(showError);
