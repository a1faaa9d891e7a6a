/** Asks one node to deploy or roll back, and prints which nodes run the resulting release. */
import { randomUUID } from "node:crypto";
import { userInfo } from "node:os";
import { LatticeError } from "latticework";
import { isRefused, type Impact } from "../../model/deploy-impact.ts";
import type { Overview, ReleaseView } from "../../views/views.ts";
import { counted, printable } from "../../views/wording.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import { Operator } from "../operate/operator.ts";
import { Cluster } from "../state/cluster.ts";
import type { Terminal } from "../terminal.ts";
import type { Invocation } from "../verb.ts";
import { answerMsMax, followOrder, type Entry } from "./follow-order.ts";
import { impactTexts } from "./impact-text.ts";

export interface Deployed {
  readonly release: ReleaseView;
  readonly nodes: readonly string[];
  readonly behind: readonly NodeProblem[];
  readonly impact?: readonly Impact[];
  readonly unprepared?: readonly NodeProblem[];
  readonly hasOlderAuth?: true;
}

interface NodeProblem {
  readonly node: string;
  readonly problem: string;
}

export interface ReleaseOrder {
  readonly page: "deploy" | "rollback";
  readonly query: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The node that is to get an order, its status before that, and its cluster. */
interface Reached extends Entry {
  readonly cluster: Cluster;
}

export async function reachFor(invocation: Invocation): Promise<Reached> {
  const [operator, cluster] = [await Operator.reach(invocation), await Cluster.reach(invocation)];
  return { operator, cluster, before: await operator.status() };
}

export function queryOf(words: ReleaseOrder["query"], id: string): string {
  return String(new URLSearchParams({ ...words, id, by: userName() }));
}

export async function orderRelease(
  { page, query, body }: ReleaseOrder,
  { operator, cluster, before }: Reached,
  invocation: Invocation,
  terminal: Terminal,
): Promise<ExitCode> {
  const id = randomUUID();
  const target = `${page}?${queryOf(query, id)}`;
  terminal.progress(
    page === "deploy" ? "trying it on one node, then on all …" : "waiting for all nodes …",
  );
  const interrupted = (): void => {
    const warning = `Ctrl-C does not stop a ${page} that has reached the cluster: check latticework status before you go on`;
    terminal.caveat({ warning }, warning);
    process.exit(130);
  };
  process.once("SIGINT", interrupted);
  const entry = { operator: operator.pinned(), before };
  const outcome = followOrder<Deployed>({ id, name: page, target, body }, entry, cluster, terminal);
  const deployed = await outcome
    .finally(() => process.off("SIGINT", interrupted))
    .catch((error: unknown) => {
      tellReasons(error, invocation, terminal);
      throw error;
    });
  const { stuckTaskCount } = await overviewOf(operator);
  return tellDeployed(deployed, invocation, terminal, stuckTaskCount);
}

/** @param stuckTaskCount how many tasks lack code now */
export function tellDeployed(
  deployed: Deployed,
  invocation: Invocation,
  terminal: Terminal,
  stuckTaskCount = 0,
): ExitCode {
  const { release, nodes, behind, impact = [], unprepared = [] } = deployed;
  terminal.result(deployed, () => `${titleOf(release)} runs on ${counted(nodes.length, "node")}`);
  for (const { node, problem } of behind) {
    terminal.comment(`${terminal.paint("yellow", "●")} not on ${node}: ${printable(problem)}`);
  }
  for (const { node, problem } of unprepared) {
    const what = `searches wait while ${node} builds its indexes: it ${printable(problem)}`;
    terminal.comment(`${terminal.paint("yellow", "●")} ${what}`);
  }
  for (const text of impact.flatMap((one) => impactTexts(one, invocation))) {
    terminal.comment(`${terminal.paint("yellow", "●")} ${text}`);
  }
  if (impact.some(isRefused)) terminal.comment("Repair the data, or deploy code that fits it.");
  if (stuckTaskCount > 0) {
    const what = `this release leaves ${counted(stuckTaskCount, "task")} waiting for missing code`;
    terminal.comment(`${terminal.paint("yellow", "●")} ${what}`);
  }
  if (deployed.hasOlderAuth === true)
    terminal.comment(`${terminal.paint("yellow", "●")} ${olderAuthText(release)}`);
  terminal.next(["status", ...givenNode(invocation)]);
  return behind.length === 0 ? exitCodes.ok : exitCodes.unhealthy;
}

/** Prints the findings for which a deploy was refused. */
function tellReasons(error: unknown, invocation: Invocation, terminal: Terminal): void {
  const data = error instanceof LatticeError ? error.data : undefined;
  const { impact } = Object(data) as Pick<Deployed, "impact">;
  if (impact === undefined) return;
  if (terminal.isJson) return terminal.caveat({ impact }, "");
  for (const text of impact.flatMap((one) => impactTexts(one, invocation)))
    terminal.comment(`${terminal.paint("red", "✖")} ${text}`);
}

function olderAuthText({ bundle, rollbackTo }: ReleaseView): string {
  const whose = bundle?.hasAuth === true ? `release ${rollbackTo}` : "the start file";
  return `this also brings back the auth of ${whose}: tokens that you have removed since work again`;
}

/** Returns a node's overview, which is empty if the node does not answer. */
function overviewOf(operator: Operator): Promise<Partial<Overview>> {
  // A blocked node would keep a request for the overview waiting for a minute.
  return operator
    .status(answerMsMax)
    .then(() => operator.view("overview"))
    .catch(() => ({}));
}

/** The local user's name, which a cluster without `auth` records in its release history. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container's user often has no name.
    return "";
  }
}

function titleOf({ number, bundle, rollbackTo }: ReleaseView): string {
  const code =
    bundle === undefined
      ? "the start file"
      : `${printable(bundle.file)}, ${bundle.sha256.slice(0, 8)}`;
  return `release ${number} (${rollbackTo === undefined ? "" : `back to ${rollbackTo}: `}${code})`;
}
