/** A button that redelivers all refused sends, and shows the progress. */
import { useState } from "preact/hooks";
import { progressText } from "../../views/failure-rows.ts";
import type { ResolveProgress } from "../../views/views.ts";
import { eventsOf, pathOf, problemOf, request, type Problem } from "../requests.ts";
import { Failure } from "./shown.tsx";

interface RedeliverAllProps {
  /** The function whose sends are redelivered, or "" for all. */
  readonly sender: string;
  readonly count: number;
}

export function RedeliverAll({ sender, count }: RedeliverAllProps) {
  const [progress, setProgress] = useState<ResolveProgress>();
  const [problem, setProblem] = useState<Problem>();
  const [isBusy, setBusy] = useState(false);
  const run = async (): Promise<void> => {
    const path = `${pathOf("admin", "redeliver", sender)}?all=true`;
    let last: ResolveProgress | undefined;
    for await (const step of eventsOf(await request(path, { method: "POST" }))) {
      last = step as ResolveProgress;
      setProgress(last);
    }
    const problems = last?.problems ?? ["The node stopped answering."];
    if (problems.length === 0) return;
    setProblem({ code: "unavailable", detail: `Some may be left. ${problems.join(" ")}` });
  };
  const begin = (): void => {
    if (!confirm("Send all of these calls again? Fix the cause first.")) return;
    setProblem(undefined);
    setBusy(true);
    void run()
      .catch((error: unknown) => setProblem(problemOf(error)))
      .finally(() => setBusy(false));
  };
  return (
    <>
      <p class="links">
        {count > 1 && (
          <button disabled={isBusy} onClick={begin}>
            Redeliver all
          </button>
        )}
        {progress && <span role="status">{progressText("Redelivered", progress)}</span>}
      </p>
      {problem && <Failure problem={problem} />}
    </>
  );
}
