/** Colours that stand beside a word, never in its place. */

const hueCount = 8;

/** The class that gives a series or a node its colour. */
export function hueOf(index: number): string {
  return `hue${index % hueCount}`;
}

/** A cell that is the legend of a picture. */
export function legendCell(text: string, index: number) {
  return <span class={`dot ${hueOf(index)}`}>{text}</span>;
}

/** A cell with the state of a node. */
export function stateCell(state: string) {
  const tone = { alive: "good", dead: "bad" }[state] ?? "warning";
  return <span class={`badge ${tone}`}>{state}</span>;
}
