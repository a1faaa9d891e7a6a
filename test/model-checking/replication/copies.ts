/** What one copy says: its entries, the calls it remembers, and the two times that its stream carries. */
import type { Rules } from "./rules.ts";
import type { CallRecord, Copy, Entry, Image, RanCall } from "./world.ts";

export type RunEntry = Extract<Entry, { type: "run" }>;

/** Takes the next entry of the stream. */
export function append(copy: Copy, entry: Entry, rules: Rules): void {
  copy.log.push(entry);
  if (entry.type === "run") record(copy, entry, rules);
  if (entry.type === "over") {
    const known = copy.records[entry.send];
    if (known !== undefined) copy.records[entry.send] = { ...known, end: entry.end };
  }
}

function record(copy: Copy, entry: RunEntry, rules: Rules): void {
  settle(copy, entry, rules);
  const { name, client, number } = entry;
  const end = isSend(entry) && rules.sendsExpire !== true ? null : entry.end;
  copy.records[name] = { commit: entry.id, end, client, number };
}

/** Sends are not calls of a client: nobody settles them. */
export function isSend(call: Pick<RanCall, "client">): boolean {
  return call.client < 0;
}

/** H7: what the client has the answers of may go; its word stays as long as a late copy could run. */
function settle(copy: Copy, { client, settledBelow }: RunEntry, rules: Rules): void {
  const word = copy.words[client];
  let end = word?.end ?? -1;
  let isWordNeeded = word !== undefined;
  for (const [name, known] of Object.entries(copy.records)) {
    if (known.client !== client || isSend(known) || known.number >= settledBelow) continue;
    end = Math.max(end, known.end ?? -1);
    isWordNeeded = true;
    remove(copy.records, name);
  }
  if (!isWordNeeded || rules.wordGoesToo === true) return;
  copy.words[client] = { below: Math.max(settledBelow, word?.below ?? 0), end };
}

/** The highest watermark in the copy, committed or not. */
export function watermarkOf(copy: Copy): number {
  return lastTime(copy, copy.log.length)?.watermark ?? -1;
}

export function committedWatermark(copy: Copy): number {
  return lastTime(copy, copy.committed)?.watermark ?? -1;
}

export function deliveryDeadlineOf(copy: Copy): number {
  return lastTime(copy, copy.log.length)?.deliveryDeadline ?? -1;
}

export function committedDeliveryDeadline(copy: Copy): number {
  return lastTime(copy, copy.committed)?.deliveryDeadline ?? -1;
}

function lastTime(copy: Copy, length: number) {
  for (let at = length - 1; at >= 0; at--) {
    const entry = copy.log[at]!;
    if (entry.type === "time") return entry;
  }
  return undefined;
}

/** H4: drops what no call can ask for any more. Returns whether there was anything. */
export function forget(copy: Copy, rules: Rules): boolean {
  const watermark = rules.forgetsEarly === true ? watermarkOf(copy) : committedWatermark(copy);
  let isChanged = false;
  for (const [name, { end }] of Object.entries(copy.records)) {
    if (end === null || end >= watermark) continue;
    remove(copy.records, name);
    isChanged = true;
  }
  for (const [client, { end }] of Object.entries(copy.words)) {
    if (end >= watermark) continue;
    remove(copy.words, client);
    isChanged = true;
  }
  return isChanged;
}

/** What the committed turns have sent and no entry has taken out. */
export function outboxOf(copy: Copy): RunEntry[] {
  const sent = new Set<string>();
  for (const entry of copy.log) if (entry.type === "sent") sent.add(entry.send);
  return copy.log
    .slice(0, copy.committed)
    .filter((entry) => entry.type === "run")
    .filter((entry) => entry.sends && !sent.has(sendOf(entry)));
}

export function sendOf(entry: Entry): string {
  return `send:${entry.id}`;
}

export function isCommitted(copy: Copy, commit: string): boolean {
  return copy.log.findIndex(({ id }) => id === commit) < copy.committed && hasEntry(copy, commit);
}

export function hasEntry(copy: Copy, id: string): boolean {
  return copy.log.some((entry) => entry.id === id);
}

export function imageOf({ synced, log, committed, records, words }: Copy): Image {
  return { synced, log: [...log], committed, records: { ...records }, words: { ...words } };
}

/**
 * Takes over what another copy holds. An entity that no entry above the common part has touched does not
 * differ and is not sent: its records stay as they are here.
 *
 * @returns whether all that was known to be committed is still there
 */
export function install(copy: Copy, image: Image): boolean {
  let common = 0;
  while (common < copy.log.length && copy.log[common]?.id === image.log[common]?.id) common += 1;
  const differs = [...copy.log.slice(common), ...image.log.slice(common)].some(isTouching);
  if (differs) {
    copy.records = { ...image.records };
    copy.words = { ...image.words };
  }
  const keepsCommitted = common >= copy.committed;
  copy.log = [...image.log];
  copy.committed = Math.min(Math.max(copy.committed, image.committed), image.log.length);
  copy.isRemoved = false;
  return keepsCommitted;
}

function isTouching({ type }: Entry): boolean {
  return type === "run" || type === "over";
}

function remove(records: Record<string, unknown>, name: string): void {
  // eslint-disable-next-line @typescript-eslint/no-dynamic-delete -- a plain object, so that states can be compared
  delete records[name];
}

/** What a process knows of a call by its name. */
export function recordOf(copy: Copy, name: string): CallRecord | undefined {
  return copy.records[name];
}
