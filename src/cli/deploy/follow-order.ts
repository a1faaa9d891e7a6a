/**
 * Sends a deploy or rollback, and follows it to its end. Its check and its indexes can outlast the timeouts
 * of proxies and of `fetch`, so a request that is cut is repeated with the same id, and joins the first.
 *
 * An order that no node knows is never repeated: code that has crashed one node would crash them all.
 */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import type { NodeStatus } from "latticework/node";
import type { Operator } from "../operate/operator.ts";
import { underNewCode, whileAlive } from "../operate/while-alive.ts";
import { Progress } from "../progress.ts";
import type { Cluster } from "../state/cluster.ts";
import type { Terminal } from "../terminal.ts";

export interface SentOrder {
  readonly id: string;
  readonly name: "deploy" | "rollback";
  /** The path after `/admin/`, with the id in its query. */
  readonly target: string;
  readonly body: string;
}

/** The node that gets an order, which may be a load balancer, and its status before that. */
export interface Entry {
  readonly operator: Operator;
  readonly before: NodeStatus;
}

/** How long to keep asking the nodes about an interrupted order that none of them knows. */
const inquireMs = 15_000;
const inquireEveryMs = 500;
export const answerMsMax = 2_000;
/** How often to ask for the outcome of an order whose release exists. */
const outcomeTriesMax = 3;

/**
 * Resolves with the node's answer, and shows the progress of the check and of the indexes meanwhile.
 * @throws LatticeError the node's refusal, or `unavailable` if the order was lost
 */
export async function followOrder<T>(
  order: SentOrder,
  entry: Entry,
  cluster: Cluster,
  terminal: Terminal,
): Promise<T> {
  let progress: Progress | undefined;
  const show = (status: NodeStatus): void => {
    const { share, checkedCount } = listingOf(order, status) ?? {};
    if (share === undefined && checkedCount === undefined) return;
    progress ??= new Progress(terminal, share);
    if (checkedCount === undefined) progress.show(undefined, share, "building indexes  ");
    else progress.show(checkedCount, undefined, "checking the data  ");
  };
  let [to, outcomeTryCount] = [entry.operator, 0];
  for (;;) {
    try {
      const send = (signal: AbortSignal): Promise<T> => to.send(order.target, order.body, signal);
      return await whileAlive(to, underNewCode, send, show);
    } catch (error) {
      if (!leavesOpen(error)) throw error;
      const lost = (what: string): LatticeError =>
        new LatticeError("unavailable", `the ${order.name} ${what}`);
      const unclear = `check latticework status; ${error.message}`;
      if (outcomeTryCount === outcomeTriesMax)
        throw lost(`was made, but its report did not arrive: ${unclear}`);
      const witness = await whoKnows(order, entry, cluster, show);
      if (typeof witness === "string") {
        const advice = witness === "nobody" ? "check latticework status, and repeat it" : unclear;
        throw lost(`was interrupted, and no node that answers has it: ${advice}`);
      }
      if (witness.hasRelease) outcomeTryCount += 1;
      to = witness.operator;
    }
  }
}

/** Whether an order that has failed in this way may still take effect. */
function leavesOpen(error: unknown): error is LatticeError {
  if (!(error instanceof LatticeError)) return false;
  return error.retryable || error.code === "indeterminate" || error.code === "deadline_exceeded";
}

/**
 * Polls the nodes until it is safe to repeat the order at one of them, and returns that node.
 * If none has known the order for a while, it says whether any has answered at all.
 */
async function whoKnows(
  order: SentOrder,
  entry: Entry,
  cluster: Cluster,
  show: (status: NodeStatus) => void,
): Promise<{ readonly operator: Operator; readonly hasRelease: boolean } | "nobody" | "no answer"> {
  let hasAnswer = false;
  for (let until = performance.now() + inquireMs; performance.now() < until;) {
    await pause(inquireEveryMs);
    for (const operator of [entry.operator, cluster.next()]) {
      const status = await operator.status(answerMsMax).catch(() => undefined);
      if (status === undefined) continue;
      hasAnswer = true;
      show(status);
      if (listingOf(order, status) !== undefined) {
        until = performance.now() + inquireMs;
        if (operator === entry.operator && wouldJoin(order, entry, status))
          return { operator, hasRelease: false };
        continue;
      }
      const view = await operator.view("overview").catch(() => undefined);
      if (view?.releases?.some(({ id }) => id === order.id) === true)
        return { operator, hasRelease: true };
    }
  }
  return hasAnswer ? "nobody" : "no answer";
}

/**
 * Whether a request to the entry would join an order that is under way, rather than begin it anew.
 * Behind a load balancer it may reach any node. The others know the order only once they build for it,
 * and still list it for a while after its own node has died.
 */
function wouldJoin(order: SentOrder, { operator, before }: Entry, now: NodeStatus): boolean {
  const living = before.members.filter(({ status }) => status === "alive");
  const isOneNode = living.length === 1 || before.address === operator.address;
  if (isOneNode) return now.node === before.node && now.boot === before.boot;
  const hasLostNone = living.every(({ id, boot }) =>
    now.members.some((member) => member.id === id && member.boot === boot && member.linked),
  );
  return hasLostNone && listingOf(order, now)?.share !== undefined;
}

function listingOf(
  { id }: SentOrder,
  { code }: NodeStatus,
): { share?: number; checkedCount?: number } | undefined {
  return code?.underWay?.find((order) => order.id === id);
}
