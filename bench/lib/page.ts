/** A report as one HTML page that needs nothing else: tables with bars in them. */
import type { ClusterReport, Report } from "./report.ts";
import { isSameLoad } from "./load.ts";
import {
  clusterTable,
  microTable,
  origin,
  partTable,
  partTitle,
  targetTable,
  type Table,
} from "./tables.ts";
import type { JudgedTarget } from "./verdicts.ts";

const style = `
:root { color-scheme: light dark; --good: #2a9d5c; --bad: #d1603d; --own: #3b7ddd; --other: #8a95a1; }
body { font: 15px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 72rem; padding: 0 1rem; }
h2 { font-size: 1.2rem; margin: 2.5rem 0 0.5rem; }
.scrolls { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; }
th, td { border-bottom: 1px solid #8884; padding: 0.3rem 0.6rem; text-align: right; white-space: nowrap; }
th { font-weight: 600; vertical-align: bottom; white-space: normal; }
th:first-child, td:first-child, th:nth-child(2), td:nth-child(2) { text-align: left; }
.targets td:nth-child(2) { min-width: 14rem; white-space: normal; }
.bar { background: #8883; height: 0.9rem; min-width: 8rem; position: relative; }
.bar * { height: 100%; left: 0; position: absolute; top: 0; }
.bar .spread { border: solid CanvasText; border-width: 0 1px; box-sizing: border-box; height: 50%; top: 25%; }
.bar .spread::after { border-top: 1px solid CanvasText; content: ""; left: 0; position: absolute; right: 0; top: 50%; }
.bar .mark { border-left: 2px dashed CanvasText; left: 50%; }
@media (max-width: 45rem) {
  .targets :is(table, tbody) { display: block; }
  .targets tr { border-bottom: 1px solid #8884; display: flex; flex-wrap: wrap; padding: 0.5rem 0; }
  .targets tr:first-child { display: none; }
  .targets td { border: 0; padding: 0 0.6rem 0 0; }
  .targets td:first-child { font-weight: 600; }
  .targets td:nth-child(-n + 3) { box-sizing: border-box; width: 100%; }
}
.invalid { color: var(--bad); font-weight: 600; }
`;

export function htmlPage(report: Report): string {
  const targets = report.clusters.flatMap((cluster) => cluster.targets);
  const clusters = report.clusters.filter(
    ({ rows, invalid }) => rows.length > 0 || invalid !== undefined,
  );
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Latticework benches, ${escaped(report.machine.commit)}</title>
<style>${style}</style>
<h1>Benches</h1>
<p>${escaped(origin(report))}. Only ratios within one run count: rates depend on what else the
machine does.</p>
${targets.length === 0 ? "" : targetSection(targets)}
${clusters.map(clusterSection).join("\n")}
${report.parts.length === 0 ? "" : section(partTitle, partTable(report.parts))}
${report.micro.length === 0 ? "" : section("Micro benches", microTable(report.micro))}
</html>
`;
}

function targetSection(targets: readonly JudgedTarget[]): string {
  const explanation =
    "<p>The dashed line is the target. A bar reaches to the median, green where that is good enough; " +
    "the thin line goes from the lowest repetition to the highest.</p>";
  const figures = section("Targets", targetTable(targets), targets.map(targetBar), explanation);
  return `<div class="targets">${figures}</div>`;
}

/** The target is in the middle, whatever its number. */
function targetBar({ value, spread, limit, verdict }: JudgedTarget): string {
  if (value === undefined || spread === undefined || limit === 0) return "";
  const at = (result: number): number => Math.min(100, (result / limit) * 50);
  const [from, to] = spread.map(at) as [number, number];
  return (
    `<div class="bar">${fill(at(value), verdict === "met" ? "--good" : "--bad")}` +
    `<div class="spread" style="left:${percent(from)};width:${percent(to - from)}"></div>` +
    `<div class="mark"></div></div>`
  );
}

/** Bars compare the rates of all subjects under one load. */
function clusterSection(cluster: ClusterReport): string {
  const { title, rows, invalid } = cluster;
  const bars = rows.map(({ subject, load, callsPerS }) => {
    const rates = rows.filter((row) => isSameLoad(row.load, load)).map((row) => row.callsPerS);
    // Where nobody answered anything, nothing is drawn.
    const share = (callsPerS / Math.max(1, ...rates)) * 100;
    const colour = subject.startsWith("latticework") ? "--own" : "--other";
    return `<div class="bar">${fill(share, colour)}</div>`;
  });
  const warning =
    invalid === undefined ? "" : `<p class="invalid">Invalid: ${escaped(invalid)}</p>`;
  return section(title, clusterTable(cluster), bars, warning);
}

function fill(width: number, colour: string): string {
  return `<div style="width:${percent(width)};background:var(${colour})"></div>`;
}

function percent(value: number): string {
  return `${value.toFixed(1)}%`;
}

/** @param bars one for each row, after its second cell */
function section(
  title: string,
  { head, rows }: Table,
  bars?: readonly string[],
  before = "",
): string {
  const line = (cells: readonly string[], tag: string, bar: string | undefined): string => {
    const html = cells.map((cell) => `<${tag}>${escaped(cell)}</${tag}>`);
    if (bar !== undefined) html.splice(2, 0, `<${tag}>${bar}</${tag}>`);
    return `<tr>${html.join("")}</tr>`;
  };
  const lines = [
    line(head, "th", bars && ""),
    ...rows.map((cells, row) => line(cells, "td", bars?.[row])),
  ];
  return (
    `<h2>${escaped(title)}</h2>\n${before}\n` +
    `<div class="scrolls"><table>\n${lines.join("\n")}\n</table></div>`
  );
}

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll('"', "&quot;");
}
