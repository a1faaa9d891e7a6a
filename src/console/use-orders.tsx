/** A hook that posts an operator's orders to the node, and shows how the latest one went. */
import { useState } from "preact/hooks";
import type { SweepProgress } from "../views/task-views.ts";
import { Failure } from "./parts/shown.tsx";
import { eventsOf, problemOf, request, type Problem } from "./requests.ts";

type Progress = Pick<SweepProgress, "problems">;

export interface Order<P> {
  /** The path to post to. */
  readonly path: string;
  /** A consequence that the operator must confirm first. */
  readonly warning?: string | undefined;
  /**
   * The notice of success, or a function that words the node's answer. An order for many things
   * words each report of its progress.
   */
  readonly done: string | ((progress: P) => string);
}

export type Orders = ReturnType<typeof useOrders>;

export function useOrders() {
  const [text, setText] = useState("");
  const [problem, setProblem] = useState<Problem>();
  const [isBusy, setBusy] = useState(false);
  /** Resolves with whether the order was confirmed and succeeded. */
  const give = async <P,>(order: Order<P>): Promise<boolean> => {
    if (order.warning !== undefined && !confirm(order.warning)) return false;
    setText("");
    setProblem(undefined);
    setBusy(true);
    const failure = await post(order, setText).catch(problemOf);
    setProblem(failure);
    setBusy(false);
    return failure === undefined;
  };
  const outcome = (
    <>
      {text !== "" && (
        <p class="notice plain" role="status">
          {text}
        </p>
      )}
      {problem && <Failure problem={problem} />}
    </>
  );
  return { give, isBusy, outcome };
}

/** Resolves with a problem if an order for many things has left some of them out. */
async function post<P>(
  { path, done }: Order<P>,
  show: (text: string) => void,
): Promise<Problem | undefined> {
  const response = await request(path, { method: "POST" });
  if (typeof done === "string") {
    show(done);
    return undefined;
  }
  if (response.headers.get("content-type") === "application/json") {
    show(done((await response.json()) as P));
    return undefined;
  }
  let last: Progress | undefined;
  for await (const progress of eventsOf(response)) {
    last = progress as Progress;
    show(done(progress as P));
  }
  const problems = last?.problems ?? ["The node stopped answering."];
  if (problems.length === 0) return undefined;
  return { code: "unavailable", detail: `Some may be left. ${problems.join(" ")}` };
}
