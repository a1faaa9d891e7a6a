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
  const failing = failingOf(figures);
  // If messages are merely set aside, the reason for that says more than their number.
  const isFlowing =
    failing === undefined || (failing.remedy?.[0] === "resend" && !failing.isStopped);
  return {
    ...{ name, kind, lag: total("lag"), passed: total("passed") },
    ...{ rejected: total("rejected"), dropped: total("dropped") },
    state: states.join(", ") || (kind === "source" ? "not started" : "idle"),
    lastError: (isFlowing && seesData ? rejection : undefined) ?? failing?.problem ?? "",
  };
}

function troubleOf(figures: readonly ConnectorFigures[], seesData: boolean): readonly Remark[] {
  const failing = failingOf(figures);
  if (failing === undefined) return [];
  const { name, kind } = figures[0]!;
  const count = sum(figures, ({ failingCount }) => failingCount);
  const problem = printable(failing.problem);
  const target = `${name}/${seesData ? printable(failing.key) : "KEY"}`;
  // Nodes of version 0.2.0 report no remedy.
  const { remedy = failing.isStopped ? ["seek", "oldest"] : [] } = failing;
  const command = ["call", target, ...remedy.map((word) => printable(word))];
  if (failing.isStopped) {
    const advice = `to go on with what the ${kind === "source" ? "stream" : "sink"} still has, run`;
    return [{ what: `${target} has stopped: ${problem}`, advice, command }];
  }
  const verb = kind === "source" ? "read" : "publish";
  const what = `${counted(count, "key")} of ${name} cannot ${verb}: ${problem}`;
  const waiting = "it keeps trying, and the messages wait";
  if (remedy.length === 0) return [{ what, advice: waiting }];
  const advice =
    remedy[0] === "skip"
      ? `${waiting}; if only the first message is at fault, run`
      : "when the receiver is ready for them, run";
  return [{ what, advice, command }];
}

function failingOf(figures: readonly ConnectorFigures[]): ConnectorFigures["failing"] {
  const all = figures.flatMap(({ failing }) => failing ?? []);
  return all.find(({ isStopped }) => isStopped) ?? all[0];
}
