import { connect } from "latticework/client";
import type { Card, Functions } from "./functions.ts";

const client = await connect<Functions>({ nodes: [`ws://${location.host}/lattice`] });
const board = await client.open("board", "team");
const columns = Object.entries(board.state);
const status = document.querySelector("#status")!;
const input = document.querySelector("input")!;

/** One transaction, so it is accepted or refused as a whole. */
function move(card: Card, column: number): void {
  status.textContent = "";
  board.doc.transact(() => {
    for (const [, cards] of columns) {
      for (let at = cards.length - 1; at >= 0; at--)
        if (cards.get(at).id === card.id) cards.delete(at);
    }
    columns[column]![1].unshift([card]);
  });
}

function element(tag: string, ...children: (Node | string)[]): HTMLElement {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function cardOf(card: Card, column: number): HTMLElement {
  const buttons = ["←", "↑", "→"].flatMap((arrow, at) => {
    const to = column + at - 1;
    if (columns[to] === undefined) return [];
    const ariaLabel = `Move ${card.title} to the top of ${columns[to][0]}`;
    return Object.assign(element("button", arrow), { ariaLabel, onclick: () => move(card, to) });
  });
  return element("li", element("span", card.title), ...buttons);
}

function show(): void {
  // A card that two people have moved at once is in both places. Everybody shows the first.
  const shown = new Set<string>();
  const sections = columns.map(([name, cards], column) => {
    const own = cards.toArray().filter(({ id }) => !shown.has(id) && shown.add(id));
    return element(
      "section",
      element("h2", name),
      element("ul", ...own.map((card) => cardOf(card, column))),
    );
  });
  document.querySelector("main")!.replaceChildren(...sections);
}

input.form!.addEventListener("submit", (event) => {
  event.preventDefault();
  board.state.planned.push([{ id: crypto.randomUUID(), title: input.value }]);
  input.value = "";
});
board.on("refused", (reason) => (status.textContent = reason));
board.doc.on("update", show);
show();
