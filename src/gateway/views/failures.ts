/** Builds the view of failing handlers and their latest errors. */
import { failuresKept, type FailingHandler } from "../../runtime/metering/handler-failures.ts";
import { entityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { sum } from "../../views/sum.ts";
import type { FailuresView, FailureView, HandlerView } from "../../views/views.ts";
import { notReported, survey } from "./survey.ts";
import { taskFieldsOf } from "./tasks.ts";

interface Reported extends FailingHandler {
  readonly node: string;
}

/**
 * Collects the failures of handlers from all nodes.
 * @param functionName "" for all functions, with only the latest refusal and error of each handler
 * @throws LatticeError `not_found` for an unknown function
 */
export async function failuresOf(
  node: LatticeNode,
  principal: Principal,
  functionName: string,
): Promise<FailuresView> {
  if (functionName !== "") node.registry.find(functionName);
  const latestCount = functionName === "" ? 1 : failuresKept;
  const [reports, tasks] = await Promise.all([
    survey(node, "failures", [functionName, String(latestCount)]),
    taskFieldsOf(node, functionName),
  ]);
  const byHandler = new Map<string, Reported[]>();
  for (const [id, handlers] of reports) {
    for (const each of handlers) {
      const name = `${each.functionName} ${each.handler}`;
      byHandler.set(name, [...(byHandler.get(name) ?? []), { ...each, node: id }]);
    }
  }
  const visibility = new Visibility(principal, node.registry);
  const handlers = [...byHandler.values()].map((all) => handlerOf(all, visibility, latestCount));
  return {
    handlers: handlers.sort((a, b) => b.errors - a.errors || b.refusals - a.refusals),
    ...tasks,
    notReported: notReported(node, reports),
  };
}

function handlerOf(
  reports: readonly Reported[],
  visibility: Visibility,
  latestCount: number,
): HandlerView {
  const { functionName, handler } = reports[0]!;
  const latestOf = (kind: FailureView["kind"]): FailureView[] =>
    reports
      .flatMap((report) => report[`${kind}s`].latest.map((each) => ({ ...each, ...report })))
      .sort((a, b) => b.at - a.at)
      .slice(0, latestCount)
      .map(({ at, node, code, key, message, thrown }) => {
        const entity = entityName(functionName, key);
        return {
          at,
          node,
          kind,
          code,
          key: visibility.seesName(entity) ? key : undefined,
          message: visibility.seesMessages(entity) ? message : undefined,
          // An exception may quote more than the key holds, such as a service's answer.
          thrown: visibility.mayOperate ? thrown : undefined,
        };
      });
  return {
    function: functionName,
    handler,
    refusals: sum(reports, ({ refusals }) => refusals.count),
    errors: sum(reports, ({ errors }) => errors.count),
    latest: [...latestOf("error"), ...latestOf("refusal")],
  };
}
