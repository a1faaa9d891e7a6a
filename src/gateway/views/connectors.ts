/** Do messages come in and go out? */
import type { ConnectorFigures } from "../../features/connectors/connector-board.ts";
import type { Principal } from "../../model/principal.ts";
import { isGranted } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { sum } from "../../views/sum.ts";
import type { ConnectorView, Remark } from "../../views/views.ts";
import { counted, printable } from "../../views/wording.ts";
import { survey } from "./survey.ts";

export async function connectorsOf(
  node: LatticeNode,
  principal: Principal,
): Promise<{
  readonly connectors: readonly ConnectorView[];
  readonly troubles: readonly Remark[];
}> {
  const all = [...(await survey(node, "connectors")).values()].flat();
  // Keys, and what was wrong with a message, may be users' data.
  const seesData = isGranted(principal, "operate", "", "");
  const byName = [...new Set(all.map(({ name }) => name))].map((name) =>
    all.filter((each) => each.name === name),
  );
  return {
    connectors: byName.map((figures) => viewOf(figures, seesData)),
    troubles: byName.flatMap((figures) => troubleOf(figures, seesData)),
  };
}

function viewOf(figures: readonly ConnectorFigures[], seesData: boolean): ConnectorView {
  const { name, kind } = figures[0]!;
  const total = (of: "lag" | "passed" | "rejected" | "dropped"): number =>
    sum(figures, (each) => each[of]);
  const states = [...new Set(figures.flatMap(({ states }) => Object.keys(states)))].sort();
  const rejection = figures.find(({ lastRejection }) => lastRejection !== "")?.lastRejection;
  return {
    ...{ name, kind, lag: total("lag"), passed: total("passed") },
    ...{ rejected: total("rejected"), dropped: total("dropped") },
    state: states.join(", ") || (kind === "source" ? "not started" : "idle"),
    lastError: failingOf(figures)?.problem ?? (seesData ? rejection : undefined) ?? "",
  };
}

function troubleOf(figures: readonly ConnectorFigures[], seesData: boolean): readonly Remark[] {
  const failing = failingOf(figures);
  if (failing === undefined) return [];
  const { name, kind } = figures[0]!;
  const count = sum(figures, ({ failingCount }) => failingCount);
  const problem = printable(failing.problem);
  if (failing.isStopped) {
    const target = `${name}/${seesData ? printable(failing.key) : "KEY"}`;
    const advice = "to go on with what the stream still has, run";
    const command = ["call", target, "seek", "oldest"];
    return [{ what: `${target} has stopped: ${problem}`, advice, command }];
  }
  const what = `${counted(count, "key")} of ${name} cannot ${kind === "source" ? "read" : "publish"}`;
  return [{ what: `${what}: ${problem}`, advice: "it keeps trying, and the messages wait" }];
}

function failingOf(figures: readonly ConnectorFigures[]): ConnectorFigures["failing"] {
  const all = figures.flatMap(({ failing }) => failing ?? []);
  return all.find(({ isStopped }) => isStopped) ?? all[0];
}
