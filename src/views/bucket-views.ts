/**
 * What operators are shown of the cluster's bucket. Its times are written as ISO times with
 * milliseconds, so that each names its instant when it is pasted into `--at` or `--to`.
 */
import type { BucketView } from "./views.ts";
import { counted, durationText, printable, rounded } from "./wording.ts";

/** A key as it was, as returned by `/admin/past/{function}/{key}?at={time}`. */
export interface PastView {
  /** The time of the instant that was read. */
  readonly at: number;
  /** The key's state, in which a table shows only its size. Absent if the key held nothing. */
  readonly state?: unknown;
  /** The fields of an unmigrated key that the running code lacks. Absent if there are none. */
  readonly stranded?: readonly string[];
}

/** The response of `/admin/rewind/{function}/{key}?to={time}`. */
export interface Rewound {
  /** The time of the instant that was used. */
  readonly at: number;
  /** The instant that holds the replaced state. Absent if there was none, or it could not be saved. */
  readonly undoAt?: number | undefined;
  /** Says that the key's unique values may not fit the state that it got. */
  readonly warning?: string;
  /** Absent if the key has the timers, expiry, tasks and subscriptions that it had at the instant. */
  readonly notRestored?: NotRestored;
}

interface NotRestored {
  /** What the key had at the instant, and lacks now. */
  readonly had: readonly string[];
  /** What the key has now, and lacked at the instant. Absent if that could not be read. */
  readonly has?: readonly string[];
}

/** The response of `/admin/last-change/{function}/{key}`. */
export interface LastChange {
  readonly at: number;
  /** What the instant `at` is. After `nothing`, ask again with that time to search on. */
  readonly found: "change" | "oldest" | "nothing";
}

/**
 * The request header with the ISO time on the sender's clock, by which a node notices skew. Its name
 * avoids the prefix `lattice-`, because calls refuse such headers unless they know them.
 */
export const clockHeader = "sender-clock";

/** The work that a paused cluster holds back until it is resumed. */
export const heldWork = "timers, tasks, sends, expiry and connectors";

export function instantText(at: number): string {
  // eslint-disable-next-line no-restricted-globals -- this formats a given time, and reads no clock
  return new Date(at).toISOString();
}

export function bucketFacts(view: BucketView): Readonly<Record<string, string>> {
  const { kept, requests, uploadedBytes, downloadedBytes } = view;
  // A node that has just started does not know the size yet.
  const size = view.bytes === 0 ? "" : `, ${sizeText(view.bytes)}`;
  return {
    bucket: printable(view.url),
    lag: durationText(view.lagMs),
    "newest instant": kept === undefined ? "none yet" : `${durationText(kept.ageMs)} old${size}`,
    ...(kept && { kept: `${instantText(kept.oldestAt)} to ${instantText(kept.newestAt)}` }),
    traffic: `${counted(requests, "request")}, ${sizeText(uploadedBytes)} sent, ${sizeText(downloadedBytes)} read`,
  };
}

/** Says that the cluster is paused at the time `heldAt`, and how to resume it. */
export function heldRemark(heldAt: number) {
  return {
    what: `this cluster is a paused copy from ${instantText(heldAt)}: its ${heldWork} do not run`,
    advice: "they may repeat what the original has done since then; to let them run",
    command: ["resume"],
  };
}

/** What an operator confirms before the key `name` is rewound to the instant at `at`. */
export function rewindWarning(name: string, at: number): string {
  return `This replaces the state of ${printable(name)} with that of ${instantText(at)}. Its timers, expiry and tasks stay, and no send is undone.`;
}

/** Says how a rewound key differs from the instant that it was rewound to. */
export function notRestoredText({ had, has }: NotRestored): string {
  const sentence = (start: string, all: readonly string[]): string => {
    const more = all.length > listedMax ? `, and ${all.length - listedMax} more` : "";
    return all.length === 0
      ? ""
      : ` ${start} ${printable(all.slice(0, listedMax).join(", "))}${more}.`;
  };
  const details =
    has === undefined
      ? ` The key's timers, expiry, tasks and subscriptions could not be compared.${sentence("At that time it had", had)}`
      : sentence("The key now lacks", had) + sentence("Unlike then, it has", has);
  return `Only the state was restored.${details}`;
}

const listedMax = 10;

/** Says how far a rewind can be undone. */
export function undoText(undoAt: number): string {
  return `To undo this, rewind to ${instantText(undoAt)}, the last instant before it; changes made after that instant do not come back`;
}

function sizeText(bytes: number): string {
  if (bytes < 2 ** 20) return `${Math.ceil(bytes / 2 ** 10)} KiB`;
  return bytes < 2 ** 30 ? `${rounded(bytes / 2 ** 20)} MiB` : `${rounded(bytes / 2 ** 30)} GiB`;
}

export function strandedText(fields: readonly string[]): string {
  return (
    `This state is of an older version, and has data in fields that the running code lacks: ${fields.join(", ")}. ` +
    "To rewind the key to it, first deploy code that has these fields and their migrate."
  );
}
