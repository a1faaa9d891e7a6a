/** Reports the keys that an import, restore or rewind has only partly written. */
import type { Visibility } from "../../node/reports/visibility.ts";
import { unfinishedAdvice } from "../../views/failure-rows.ts";
import { sum } from "../../views/sum.ts";
import type { Finding } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import type { Survey } from "./survey.ts";

export function unfinishedFindings(
  survey: Survey<"placeholders">,
  visibility: Visibility,
): Finding[] {
  const reports = [...survey.values()];
  const count = sum(reports, (report) => report.count);
  if (count === 0) return [];
  const names = reports
    .flatMap(({ examples }) => examples)
    .slice(0, 3)
    .map((name) => visibility.describe(name));
  const keys = `${counted(count, "key")}, which cannot be called: ${names.join(", ")}${count > names.length ? ", …" : ""}`;
  const what = `an import, restore or rewind has not finished ${keys}`;
  if (reports.some(({ isProgressing }) => isProgressing))
    return [
      {
        isGood: true,
        isWarning: true,
        what,
        advice: `wait for it; if it has stopped, ${unfinishedAdvice}`,
      },
    ];
  return [{ isGood: false, what, advice: unfinishedAdvice }];
}
