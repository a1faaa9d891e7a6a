/** Reports the repeating timers whose runs keep failing. */
import type { FailingTimerHandler } from "../../features/timers/failing-timers.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import { sum } from "../../views/sum.ts";
import type { Remark } from "../../views/views.ts";
import { counted, printable } from "../../views/wording.ts";
import { survey } from "./survey.ts";

/** Returns one remark for each handler. */
export async function failingTimersOf(node: LatticeNode, principal: Principal): Promise<Remark[]> {
  const visibility = new Visibility(principal, node.registry);
  const all = [...(await survey(node, "failingTimers")).values()].flat();
  return [...new Set(all.map(nameOf))].sort().map((name) => {
    const reports = all.filter((report) => nameOf(report) === name);
    const { functionName, entity, code, message } = reports[0]!;
    const count = sum(reports, (report) => report.count);
    const timers = `${reports.some(({ isCapped }) => isCapped) ? "at least " : ""}${counted(count, "repeating timer")}`;
    // The message may be that of an exception, which can hold any data.
    const error = visibility.mayOperate ? `${code}: ${printable(message)}` : code;
    return {
      what: `${printable(name)} keeps failing in ${timers}; for ${visibility.describe(entity)}, the last error was ${error}`,
      advice: "deploy a fix, or cancel such timers; for the latest errors",
      command: ["failures", functionName],
    };
  });
}

function nameOf({ functionName, handler }: FailingTimerHandler): string {
  return `${functionName}.${handler}`;
}
