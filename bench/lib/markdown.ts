/** A report as Markdown, laid out as Prettier does it. */
import type { ClusterReport, Report } from "./report.ts";
import {
  clusterTable,
  origin,
  partTable,
  partTitle,
  summaryTable,
  targetTable,
  type Table,
} from "./tables.ts";

/** @param command by which it was measured */
export function markdown(report: Report, command: string): string {
  const targets = report.clusters.flatMap((cluster) => cluster.targets);
  return [
    `\`${command}\` on ${origin(report)}.`,
    ...(targets.length === 0 ? [] : [table(targetTable(targets))]),
    ...report.clusters.flatMap(clusterLines),
    ...(report.parts.length === 0 ? [] : [`**${partTitle}**`, table(partTable(report.parts))]),
  ].join("\n\n");
}

/** Nothing where targets say all: of a subject that is compared with itself alone. */
function clusterLines(cluster: ClusterReport): string[] {
  const isCompared = new Set(cluster.rows.map(({ subject }) => subject)).size > 1;
  if (!isCompared && cluster.targets.length > 0) return [];
  const figures = isCompared ? summaryTable(cluster) : clusterTable(cluster);
  return [`**${cluster.title}**`, table(figures)];
}

const dashesMin = 3;

export function table({ head, rows }: Table): string {
  const widths = head.map((name, column) =>
    Math.max(dashesMin, name.length, ...rows.map((row) => row[column]!.length)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column]!)).join(" | ")} |`;
  return [line(head), line(widths.map((width) => "-".repeat(width))), ...rows.map(line)].join("\n");
}
