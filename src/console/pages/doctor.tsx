/** The page that shows the results of the cluster's setup checks. */
import type { Finding } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Findings } from "../parts/findings.tsx";
import { Shown } from "../parts/shown.tsx";
import { useView } from "../use-polled.ts";

export function DoctorPage() {
  return (
    <Shown asked={useView("doctor")}>
      {({ findings }) => (
        <>
          <Summary findings={findings} />
          <Findings findings={findings} />
          <Elsewhere words={["doctor"]} path="admin/doctor" />
        </>
      )}
    </Shown>
  );
}

function Summary({ findings }: { readonly findings: readonly Finding[] }) {
  const [tone, text] = verdictOf(findings);
  return (
    <p class={`notice summary ${tone}`} role="status">
      {text}
    </p>
  );
}

function verdictOf(findings: readonly Finding[]): readonly [tone: string, text: string] {
  const problemCount = findings.filter(({ isGood }) => !isGood).length;
  if (problemCount > 0) return ["bad", `${counted(problemCount, "problem")} to fix.`];
  const warningCount = findings.filter(({ isWarning }) => isWarning).length;
  if (warningCount > 0) return ["warning", `Healthy, with ${counted(warningCount, "warning")}.`];
  return ["good", "All checks pass."];
}
