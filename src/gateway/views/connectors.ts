/** Builds the view of the cluster's sources and sinks: their progress and their problems. */
import {
  problemKinds,
  type ConnectorFigures,
  type ConnectorProblem,
} from "../../features/connectors/connector-board.ts";
import { isGranted, type Principal } from "../../model/principal.ts";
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
    troubles: byName.flatMap((figures) =>
      problemsOf(figures).map((problem) => troubleOf(figures[0]!, problem, seesData)),
    ),
  };
}

function viewOf(figures: readonly ConnectorFigures[], seesData: boolean): ConnectorView {
  const { name, kind } = figures[0]!;
  const total = (of: "lag" | "passed" | "rejected"): number => sum(figures, (each) => each[of]);
  const states = [...new Set(figures.flatMap(({ states }) => Object.keys(states)))].sort();
  const rejection = figures.find(({ lastRejection }) => lastRejection !== "")?.lastRejection;
  const failing = problemsOf(figures).at(0);
  // If messages are merely set aside, the reason for that says more than their number.
  const isFlowing = failing === undefined || failing.kind === "setAside";
  return {
    name,
    kind,
    lag: total("lag"),
    passed: total("passed"),
    rejected: total("rejected"),
    state: states.join(", ") || (kind === "source" ? "not started" : "idle"),
    lastError: (isFlowing && seesData ? rejection : undefined) ?? failing?.problem ?? "",
  };
}

function troubleOf(
  { name, kind }: ConnectorFigures,
  failing: ConnectorProblem,
  seesData: boolean,
): Remark {
  const { count } = failing;
  const remedy = remedyOf(failing);
  const problem = printable(failing.problem);
  const target = `${name}/${seesData ? printable(failing.key) : "KEY"}`;
  const command = ["call", target, ...remedy.map((word) => printable(word))];
  const keys = `${counted(count, "key")} of ${name}`;
  const subject = count === 1 ? `${target} has` : `${keys}, such as ${target}, have`;
  switch (failing.kind) {
    case "stopped": {
      const advice = `to go on with what the ${kind === "source" ? "stream" : "sink"} still has, run`;
      return { what: `${subject} stopped: ${problem}`, advice, command };
    }
    case "retrying": {
      const what = `${keys} cannot ${kind === "source" ? "read" : "publish"}: ${problem}`;
      const waiting = "it keeps trying, and the messages wait";
      if (remedy.length === 0) return { what, advice: waiting };
      return { what, advice: `${waiting}; if only the first message is at fault, run`, command };
    }
    case "setAside": {
      const advice = "when the receiver is ready for them, run";
      return { what: `${subject} undelivered messages: ${problem}`, advice, command };
    }
  }
}

function remedyOf({ kind, remedy }: ConnectorProblem): readonly string[] {
  // A stopped source may not know where to resume.
  return kind === "stopped" && remedy.length === 0 ? ["seek", "oldest"] : remedy;
}

/** Adds up the problems of all nodes by kind, the most urgent first. */
function problemsOf(figures: readonly ConnectorFigures[]): readonly ConnectorProblem[] {
  const all = figures.flatMap((each) => each.problems);
  return problemKinds.flatMap((kind) => {
    const alike = all.filter((problem) => problem.kind === kind);
    return alike.length === 0 ? [] : { ...alike[0]!, count: sum(alike, ({ count }) => count) };
  });
}
