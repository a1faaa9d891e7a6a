/** A report as tables for a terminal. */
import type { Report } from "./report.ts";
import {
  clusterTable,
  microTable,
  origin,
  partTable,
  partTitle,
  targetTable,
  type Table,
} from "./tables.ts";

export function printReport(report: Report): void {
  console.log(`\n${origin(report)}`);
  for (const cluster of report.clusters) {
    if (cluster.rows.length > 0) printTable(cluster.title, clusterTable(cluster));
    if (cluster.invalid !== undefined) console.log(`INVALID: ${cluster.invalid}`);
  }
  if (report.micro.length > 0) printTable("Micro benches", microTable(report.micro));
  if (report.parts.length > 0) printTable(partTitle, partTable(report.parts));
  const targets = report.clusters.flatMap((cluster) => cluster.targets);
  if (targets.length > 0) printTable("Targets", targetTable(targets));
}

/** Words to the left, numbers to the right. */
function printTable(title: string, { head, rows }: Table): void {
  const lines = [head, ...rows];
  const widths = head.map((_, column) => Math.max(...lines.map((line) => line[column]!.length)));
  console.log(`\n${title}`);
  for (const line of lines) {
    const cells = line.map((cell, column) =>
      column < 2 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!),
    );
    console.log(`  ${cells.join("  ").trimEnd()}`);
  }
}
