/** Coloured dots and badges. A colour always accompanies a word and never replaces it. */

const hueCount = 8;

/** Returns the CSS colour class for the chart series or node with this index. */
export function hueOf(index: number): string {
  return `hue${index % hueCount}`;
}

/** Renders a table cell with a coloured dot, so that the table serves as a chart's legend. */
export function legendCell(text: string, index: number) {
  return <span class={`dot ${hueOf(index)}`}>{text}</span>;
}

/** Renders a node's state as a coloured badge. */
export function stateCell(state: string) {
  const tone = { alive: "good", dead: "bad" }[state] ?? "warning";
  return <span class={`badge ${tone}`}>{state}</span>;
}
