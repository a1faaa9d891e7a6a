/**
 * Implements `ctx.broadcast`. Like `ctx.afterCommit`, a broadcast waits until its turn's changes
 * are confirmed.
 */
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { checkValue } from "../../model/value-check.ts";
import { checkEnd, writing } from "../../runtime/context/member-checks.ts";
import type { ContextMember } from "../../runtime/context/turn-context.ts";
import type { ValueCodec } from "../../runtime/turns/turn-services.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import type { Listeners } from "./listeners.ts";

/** The maximum encoded size of one broadcast. */
export const broadcastBytesMax = 64 * 1024;
export const broadcastsPerRunMax = 256;

/**
 * Creates `ctx.broadcast`. Values are encoded immediately, so a handler may modify them afterwards.
 */
export function broadcastMember(values: ValueCodec, listeners: Listeners): ContextMember {
  const unsent = new WeakMap<Turn, Uint8Array[]>();

  function unsentOf(turn: Turn): Uint8Array[] {
    const known = unsent.get(turn);
    if (known !== undefined) return known;
    const broadcasts: Uint8Array[] = [];
    const { name } = turn.request.address;
    const draft = turn.draft!;
    turn.addAfterCommit(() => {
      if (!isFarewell(turn, draft)) listeners.judge(name);
      listeners.send(name, broadcasts);
    });
    unsent.set(turn, broadcasts);
    return broadcasts;
  }

  return (turn) =>
    (data: unknown, ...extra: unknown[]) => {
      checkEnd("broadcast", data, extra, "a broadcast is one value: use an object");
      const broadcasts = unsentOf(writing(turn, "broadcast"));
      if (broadcasts.length >= broadcastsPerRunMax) throw turn.letPass(tooMany(turn));
      const bytes = values.encode(checkValue(data, "data"));
      if (bytes.length > broadcastBytesMax) {
        const problem = `its data is above ${broadcastBytesMax} bytes; send it in parts`;
        throw new DataError("too_large", "ctx.broadcast", problem);
      }
      // A copy: the encoded bytes are a view into a larger buffer.
      broadcasts.push(bytes.slice());
    };
}

/** Whether a turn deletes a key that has a rule. Its listeners are then judged by the state before the commit. */
export function isFarewell({ operation }: Turn, { isDeleted, isRecreated }: Draft): boolean {
  return isDeleted && !isRecreated && typeof operation.function.definition.mayListen === "function";
}

function tooMany({ label }: Turn): LatticeError {
  const most = `at most ${broadcastsPerRunMax} calls of ctx.broadcast in one run`;
  return new LatticeError("too_large", `${label}: ${most}; broadcast one array instead`);
}
