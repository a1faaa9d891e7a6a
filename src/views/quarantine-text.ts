/**
 * The text that `status`, `doctor` and the console show for quarantined calls and missed deadlines.
 */
import type { OverrunView, QuarantinedCallView, QuarantineView, Remark } from "./views.ts";
import { counted, printable } from "./wording.ts";

type Call = Pick<OverrunView, "function" | "key" | "operation">;

/**
 * The maximum number of warnings listed for each kind of problem, so that a fault in many keys does
 * not bury other problems.
 */
const remarksMax = 10;

export function quarantineRemarks({ calls, overruns }: QuarantineView): readonly Remark[] {
  return [
    ...firstOf(calls.map(quarantineRemark), "other quarantined call"),
    ...firstOf(overruns.map(overrunRemark), "other missed deadline"),
  ];
}

/** The argument to pass to `latticework release` to let a quarantined call run again. */
export function releaseTarget({ function: name, key }: Call): string {
  return key === undefined ? name : `${name}/${key}`;
}

export function quarantineText(call: QuarantinedCallView): string {
  const extent = call.isWide ? `, and so is ${call.operation} for all other keys` : "";
  const harm = call.hasExited === true ? "crashed" : "blocked";
  const duration = call.pausedUntil === undefined ? "" : " for a while";
  return `${callText(call)} ${harm} ${call.node} and is quarantined${duration}${extent}`;
}

function quarantineRemark(call: QuarantinedCallView): Remark {
  const place = call.stack?.find((frame) => !frame.endsWith("(<anonymous>)"));
  return {
    what: quarantineText(call) + (place === undefined ? "" : `; it was in ${printable(place)}`),
    advice: adviceFor(call),
    command: ["release", releaseTarget(call)],
  };
}

function adviceFor({ operation, pausedUntil }: QuarantinedCallView): string {
  if (operation.startsWith("[index of release"))
    return "that release does not run now: fix its index before you deploy it or roll back to it, and run";
  return pausedUntil === undefined
    ? "deploy a fix; if the call is still quarantined after that, run"
    : "move long work to ctx.compute; to try again now, run";
}

function overrunRemark(overrun: OverrunView): Remark {
  const { kind, deadlineMs, missCount } = overrun;
  const missed = `has missed its deadline of ${deadlineMs} ms ${counted(missCount, "time")} in a row`;
  const lingering = `${lastMissText(overrun)}once dropped, it stays listed for a while`;
  const [wayOut, command] = wayOutOf(overrun);
  return {
    what: `the ${kind === "task" ? "task's call" : kind} ${callText(overrun)} ${missed}, and is retried until it succeeds or is dropped (${lingering})`,
    advice: `make the handler faster or raise its deadlineMs; ${wayOut}, run`,
    command,
  };
}

function lastMissText({ sinceMissMs }: OverrunView): string {
  return sinceMissMs === undefined
    ? ""
    : `it last missed ${Math.round(sinceMissMs / 1_000)} s ago; `;
}

const removals = {
  send: "drop the send with `discard`",
  timer: "drop the timer with `cancel --timer`",
  task: "end the task with `cancel --task` (and --force if its onEnd hangs)",
};

/** Says how to give up on a call, and returns the command to begin with. */
function wayOutOf(overrun: OverrunView): readonly [advice: string, command: readonly string[]] {
  const { kind, key, sender, operation } = overrun;
  const holder = kind === "send" ? sender : releaseTarget(overrun);
  if (key === undefined || holder === undefined) {
    return ["for the latest errors", ["failures", overrun.function]];
  }
  if (operation === "(onExpire)") return ["to skip it", ["cancel", holder, "--timer", "onExpire"]];
  return [`or ${removals[kind]}; for its id`, ["inspect", holder]];
}

function callText(call: Call): string {
  return printable(`${releaseTarget(call)} ${call.operation}`);
}

function firstOf(remarks: readonly Remark[], noun: string): readonly Remark[] {
  if (remarks.length <= remarksMax) return remarks;
  const what = counted(remarks.length - remarksMax, noun);
  return [...remarks.slice(0, remarksMax), { what, advice: "/admin/quarantine lists them all" }];
}
