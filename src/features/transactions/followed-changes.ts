/**
 * A call of an autonomous handler is never undone, so it waits until the waiting changes that its
 * transaction has run on are decided (rule T13).
 */
import type { Ask, AskEnd, AskRequest } from "../../runtime/turns/ports.ts";
import { locksLost } from "./failures.ts";
import { followedRequest, type BranchName, type Ticket } from "./messages.ts";
import type { Services } from "./services.ts";

interface Running {
  get(attempt: string): { readonly ticket: Ticket } | undefined;
}

/** Stands for the root's own key in place of the id of a branch. */
export const rootKeyId = "";

/** Resolves with whether all the changes that an attempt has followed on these branches have taken effect. */
export async function haveHeld(
  { runtime }: Services,
  attempt: string,
  followed: readonly BranchName[],
  timeoutMs: number,
): Promise<boolean> {
  const asked = followed.map(([node, id]) =>
    runtime.requests.ask(node, followedRequest, [attempt, id], { timeoutMs }).catch(() => false),
  );
  return !(await Promise.all(asked)).includes(false);
}

/** Answers `haveHeld` for one branch. */
export function hasHeld(
  { places, branches, running }: Services & { readonly running: Running },
  attempt: string,
  id: string,
): Promise<boolean> {
  return new Promise((resolve) => {
    if (id === rootKeyId) {
      // An undo aborts the root.
      const root = running.get(attempt)?.ticket.root;
      const line = root === undefined ? undefined : places.find(root);
      const answer = (): void => resolve(running.get(attempt) !== undefined);
      return line === undefined ? answer() : line.afterAll(answer);
    }
    const branch = branches.find(attempt, id);
    if (branch === undefined) return resolve(false);
    const keys = [...branch.keys.values()].filter(({ incarnation }) => incarnation >= 0);
    places.whenDrained(keys, () =>
      resolve(!branch.isDropped && !keys.some(({ isSpoiled }) => isSpoiled)),
    );
  });
}

/** Makes a call once `held` resolves with true, and otherwise fails it. */
export function askOnce(
  held: Promise<boolean>,
  { runtime }: Services,
  request: AskRequest,
  done: (end: AskEnd) => void,
): Ask {
  let stage: Ask | "waiting" | "failed" = "waiting";
  const cancel: Ask["cancel"] = (error) => {
    if (typeof stage === "object") stage.cancel(error);
    else if (stage === "waiting") {
      stage = "failed";
      done({ type: "failed", error });
    }
  };
  void held.then((hasHeld) => {
    if (!hasHeld) cancel(locksLost());
    else if (stage === "waiting") stage = runtime.calls.ask(request, done);
  });
  return { cancel };
}
