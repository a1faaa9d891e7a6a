/**
 * Counts the lost claims of a task, to stop one that crashes its nodes. A slow disk or network loses
 * claims too, and a primary cannot tell which it was. But a process crashes only once, so each process
 * counts once, however many claims it loses.
 */
import { processId } from "../../model/ids.ts";
import type { Claim } from "./stored-task.ts";

/** A task fails once this many processes have lost a claim on it, and it has recorded nothing in between. */
export const lostClaimsMax = 10;

/** Returns the losses to store in a new claim, given the claim that it replaces, if any. */
export function lossesAfter(lost: Claim | undefined): Pick<Claim, "lostCount" | "lostBy"> {
  if (lost === undefined) return { lostCount: 0 };
  const { node, boot, lostCount, lostBy = [] } = lost;
  const process = processId(node, boot);
  if (lostBy.includes(process)) return { lostCount, lostBy };
  return { lostCount: lostCount + 1, lostBy: [...lostBy, process] };
}
