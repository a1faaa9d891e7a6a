/** A hook that searches the bucket for a key's previous change, in as many requests as it takes. */
import { useEffect, useState } from "preact/hooks";
import { instantText, type LastChange } from "../views/bucket-views.ts";
import { Failure } from "./parts/shown.tsx";
import { queryOf } from "./place.ts";
import { pathOf, problemOf, request, type Problem } from "./requests.ts";
import { secondOf } from "./texts.ts";

/**
 * @param shownAt the ISO time to search back from, or "" for the newest instant
 * @param show is called with the ISO time of the instant that was found
 */
export function usePreviousChange(name: string, shownAt: string, show: (at: string) => void) {
  const [running, setRunning] = useState<AbortController>();
  const [last, setLast] = useState<LastChange>();
  const [problem, setProblem] = useState<Problem>();
  useEffect(() => () => running?.abort(), [running, shownAt]);
  useEffect(() => setProblem(undefined), [shownAt]);
  // A time that is refused is no place to search from.
  const startsOver = problem?.code === "failed_precondition" || problem?.code === "not_found";
  const search = async (): Promise<void> => {
    const controller = new AbortController();
    const { signal } = controller;
    setRunning(controller);
    setLast(undefined);
    setProblem(undefined);
    try {
      show(instantText(await previousChange(name, startsOver ? "" : shownAt, signal, setLast)));
    } catch (error) {
      if (!signal.aborted) setProblem(problemOf(error));
    }
    setRunning(undefined);
  };
  const button = (
    <button type="button" onClick={() => (running ? running.abort() : void search())}>
      {running ? "Stop searching" : "Previous change"}
    </button>
  );
  const isCurrent = last && (running !== undefined || instantText(last.at) === shownAt);
  const outcome = (
    <>
      {isCurrent && <p role="status">{textOf(last)}</p>}
      {problem && (
        <Failure
          problem={problem}
          note={startsOver && "Press again to start from the newest instant."}
        />
      )}
    </>
  );
  return { button, outcome };
}

async function previousChange(
  name: string,
  before: string,
  signal: AbortSignal,
  report: (step: LastChange) => void,
): Promise<number> {
  for (let query = queryOf({ before }); ;) {
    const response = await request(pathOf("admin", "last-change", name) + query, { signal });
    const step = (await response.json()) as LastChange;
    report(step);
    if (step.found !== "nothing") return step.at;
    query = queryOf({ at: instantText(step.at) });
  }
}

function textOf({ at, found }: LastChange): string {
  if (found === "oldest") return "No earlier change is kept. This is the oldest instant.";
  if (found === "nothing") return `No change back to ${secondOf(at)} …`;
  return `This is the key after the change that was saved at ${secondOf(at)}.`;
}
