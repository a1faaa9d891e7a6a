/** The page that shows the results of the cluster's setup checks. */
import { counted } from "../../views/wording.ts";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Findings } from "../parts/findings.tsx";
import { Shown } from "../parts/shown.tsx";
import { useView } from "../use-polled.ts";

export function DoctorPage() {
  return (
    <Shown asked={useView("doctor")}>
      {({ healthy, findings }) => (
        <>
          <p class={`notice summary ${healthy ? "good" : "bad"}`} role="status">
            {healthy
              ? "All checks pass."
              : `${counted(findings.filter(({ isGood }) => !isGood).length, "problem")} to fix.`}
          </p>
          <Findings findings={findings} />
          <Elsewhere words={["doctor"]} path="admin/doctor" />
        </>
      )}
    </Shown>
  );
}
