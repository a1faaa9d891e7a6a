/** A line chart of overview metrics over time, with a table as its legend. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { rounded } from "../../views/wording.ts";
import type { Sample } from "../page.ts";
import { timeText } from "../texts.ts";
import { Card } from "./card.tsx";
import { hueOf, legendCell } from "./marks.tsx";
import { Table } from "./table.tsx";

interface ChartProps {
  readonly title: string;
  readonly samples: readonly Sample[];
  readonly series: Readonly<Record<string, (sample: Sample) => number | undefined>>;
}

const height = 150;
const spanMsMin = 20_000;
const short = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

export function Chart({ title, samples, series }: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState(-1);
  const lines = Object.values(series).map((of) => samples.map((sample) => of(sample) ?? null));
  useLayoutEffect(() => {
    const element = box.current!;
    const made = new uPlot(optionsOf(element, lines.length, setPointed), [], element);
    const sizes = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }));
    sizes.observe(element);
    plot.current = made;
    return () => {
      sizes.disconnect();
      made.destroy();
    };
  }, []);
  useLayoutEffect(() => plot.current?.setData([samples.map(({ at }) => at), ...lines]), [samples]);
  const pointedAt = samples[pointed]?.at;
  const rows = Object.keys(series).map((name, index) => {
    const known = lines[index]!.filter((figure) => figure !== null).sort((a, b) => a - b);
    return {
      series: name,
      [pointedAt === undefined ? "now" : timeText(pointedAt)]: rounded(lines[index]!.at(pointed)),
      lowest: rounded(known[0]),
      highest: rounded(known.at(-1)),
    };
  });
  return (
    <Card title={title}>
      <div ref={box} class="chart" role="img" aria-label={`${title} over time`} />
      <Table label={title} rows={rows} cells={{ series: legendCell }} />
    </Card>
  );
}

function optionsOf(
  box: HTMLElement,
  lineCount: number,
  point: (index: number) => void,
): uPlot.Options {
  // Colours are read on every redraw, so that the canvas follows the light or dark theme.
  const colour =
    (name: string, alpha = "") =>
    () =>
      getComputedStyle(box).getPropertyValue(`--${name}`) + alpha;
  const axis = {
    stroke: colour("quiet"),
    ticks: { show: false },
    font: "11px system-ui, sans-serif",
  };
  return {
    width: box.clientWidth,
    height,
    ms: 1,
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    hooks: { setCursor: [({ cursor }) => point(cursor.idx ?? -1)] },
    scales: {
      x: { range: (_, from, to) => [Math.min(from, to - spanMsMin), to] },
      y: { range: (_, __, highest) => [0, Math.max(1, 1.1 * highest)] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 90,
        grid: { show: false },
        values: (_, times) => times.map(timeText),
      },
      {
        ...axis,
        size: 44,
        grid: { stroke: colour("line"), width: 1 },
        values: (_, figures) => figures.map((figure) => short.format(figure)),
      },
    ],
    series: [
      {},
      ...Array.from({ length: lineCount }, (_, index) => ({
        stroke: colour(hueOf(index)),
        fill: colour(hueOf(index), "18"),
        width: 2,
        points: { size: 4, fill: colour(hueOf(index)) },
      })),
    ],
  };
}
