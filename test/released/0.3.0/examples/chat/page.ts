import { connect, LatticeError } from "latticework/client";
import { promptLengthMax, type Exchange, type ToolCall } from "./conversation.ts";
import { extendDraft, noDraft } from "./draft.ts";
import type { Functions } from "./functions.ts";

const nodes = (await (await fetch("/nodes.json")).json()) as string[];
const client = await connect<Functions>({ nodes });
const chat = client.get("chat", location.hash.slice(1) || "welcome");
const list = document.querySelector("dl")!;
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

const fullNote =
  "This conversation is full. You can still read all of it. To start another, add #any-name to the address.";

let draft = noDraft;
/** Only this element changes while text streams in. */
const draftElement = element("p");
let current: Exchange | undefined;
/** The number of the oldest exchange in the list, which has one element for each from there on. */
let first = 0;
let isLoading = false;

async function followState(): Promise<void> {
  let reader = new AbortController();
  for await (const { history, latest } of chat.watch()) {
    const moved = await catchUp(history.size);
    const answering = latest?.status === "answering" ? latest : undefined;
    if (answering?.id !== current?.id) {
      reader.abort();
      reader = new AbortController();
      if (answering) void followDraft(answering.id, reader.signal);
    }
    current = answering;
    followEnd(() => show(latest ? [...moved, latest] : []));
    void loadOlder();
  }
}

/** A watch may skip states, so this reads all that has moved into the history since the last one. */
async function catchUp(end: number): Promise<Exchange[]> {
  if (list.children.length > 0) {
    const start = first + list.children.length - 1;
    const moved = await readHistory(start, end).catch(() => []);
    if (start + moved.length === end) return moved;
  }
  // The page is new, the read failed or the key was deleted, so the list begins at the end.
  list.replaceChildren();
  first = end;
  return [];
}

async function readHistory(start: number, end: number): Promise<Exchange[]> {
  if (start >= end) return [];
  const page = (await chat.before(end)).slice(start - end);
  return page.length === 0 ? [] : [...(await readHistory(start, end - page.length)), ...page];
}

/** Adds older exchanges until a screenful of them is above the visible ones. */
async function loadOlder(): Promise<void> {
  if (isLoading) return;
  isLoading = true;
  try {
    while (first > 0 && list.scrollTop < list.clientHeight) {
      const page = await chat.before(first);
      // The list may have begun anew during the wait.
      if (Number(page.at(-1)?.id) !== first - 1) break;
      // Measure after the wait, during which the reader may have scrolled or the answer grown.
      const fromEnd = list.scrollHeight - list.scrollTop;
      list.prepend(...page.map(exchangeOf));
      list.scrollTop = list.scrollHeight - fromEnd;
      first -= page.length;
    }
  } catch (error) {
    showError(error);
  }
  isLoading = false;
}

/** Keeps the end of the list in view through a change, unless the reader has scrolled up. */
function followEnd(change: () => void): void {
  const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 2;
  change();
  if (isAtEnd) list.scrollTop = list.scrollHeight;
}

/** A task's events are kept while it runs, so a page that was reloaded gets all of them. */
async function followDraft(id: string, signal: AbortSignal): Promise<void> {
  draft = noDraft;
  try {
    for await (const event of chat.with({ signal }).events({ task: id })) {
      draft = extendDraft(draft, event);
      followEnd(showDraft);
    }
  } catch (error) {
    if (!signal.aborted) showError(error);
  }
}

/** Replaces the last exchange of the list with its newer version and those that follow it. */
function show(exchanges: readonly Exchange[]): void {
  list.lastElementChild?.remove();
  list.append(...exchanges.map(exchangeOf));
  ask.disabled = current !== undefined;
  stop.disabled = !ask.disabled;
  showDraft();
}

function showDraft(): void {
  const isUnsaved = draft.round === current?.replies.length;
  draftElement.textContent = isUnsaved ? draft.text : "";
  status.textContent = isUnsaved ? `Process ${draft.pid} is answering.` : "";
}

function exchangeOf(exchange: Exchange): HTMLElement {
  return element("div", element("dt", exchange.prompt), element("dd", ...answerOf(exchange)));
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
  followEnd(() => (status.textContent = String(error)));
}

input.form!.addEventListener("submit", (event) => {
  event.preventDefault();
  const prompt = input.value;
  input.value = "";
  list.scrollTop = list.scrollHeight;
  chat.ask(prompt).catch((error: unknown) => {
    input.value ||= prompt;
    const isTooLarge = error instanceof LatticeError && error.code === "too_large";
    showError(isTooLarge && prompt.length <= promptLengthMax ? fullNote : error);
  });
});
stop.addEventListener("click", () => {
  chat.stop(current!.id).catch(showError);
});
list.addEventListener("scroll", () => void loadOlder());
addEventListener("hashchange", () => location.reload());
followState().catch(showError);
