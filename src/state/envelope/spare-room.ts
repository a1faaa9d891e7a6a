/**
 * Lets a full outbox take calls to targets that keep up, so that a stuck target holds up only the
 * handlers that send to it. A target is a key, but all keys of a function may be stuck alike.
 */
import { entityName } from "../../model/ids.ts";
import { carriesEvent } from "./feed.ts";
import type { OutboxFill, SendLoad } from "./outbox.ts";
import type { SendRequest } from "./send.ts";

/** A key keeps up if less than this waits for it. */
const ofKey: SendLoad = { count: 128, bytes: 128 * 1024 };
/** The calls to one function may exceed the outbox's room by this much. It is less than `relayRoom` adds. */
const ofFunction: SendLoad = { count: 1_024, bytes: 1024 * 1024 };
/** No outbox grows beyond this, however many functions are stuck. */
const ofAll: SendLoad = { count: 64 * 1_024, bytes: 32 * 1024 * 1024 };
const noLoad: SendLoad = { count: 0, bytes: 0 };

/**
 * Whether an outbox takes a call although its `room` is used up.
 * @param sent all calls of the turn so far, including this one
 */
export function hasSpareRoom(
  outbox: OutboxFill,
  call: SendRequest,
  sent: SendLoad,
  room: SendLoad,
): boolean {
  if (carriesEvent(call)) return false;
  const toKey = outbox.loadsBy(keyOf).get(keyOf(call)!) ?? noLoad;
  const toFunction = outbox.loadsBy(functionOf).get(call.functionName) ?? noLoad;
  const fits = (measure: keyof SendLoad): boolean =>
    toKey[measure] < ofKey[measure] &&
    toFunction[measure] + sent[measure] <= room[measure] + ofFunction[measure] &&
    outbox[measure] + sent[measure] <= ofAll[measure];
  return fits("count") && fits("bytes");
}

function keyOf(call: SendRequest): string | undefined {
  return carriesEvent(call) ? undefined : entityName(call.functionName, call.key);
}

function functionOf(call: SendRequest): string | undefined {
  return carriesEvent(call) ? undefined : call.functionName;
}
