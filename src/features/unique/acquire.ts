/** Wins the claim keys of values for a running turn, which may then commit those values. */
import { plainMetadata } from "../../model/call-metadata.ts";
import type { LatticeError } from "../../model/error.ts";
import { ask } from "../../runtime/context/ask.ts";
import { chainFrom } from "../../runtime/turns/call-chain.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { accidental } from "../../runtime/turns/deliberate-refusal.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import { isUnattended } from "../../runtime/turns/turn-request.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { review } from "./claim-key.ts";
import { claimKeyOf, type Claims } from "./claims.ts";
import { awaitMajority, contended, request, type Asking } from "./requests.ts";
import type { Pointer, Standing } from "./rules.ts";
import { splitEntityName } from "../../model/ids.ts";

/**
 * Points the claim keys at the turn's key. They stay so for as long as the turn runs.
 * @throws LatticeError `already_exists`, or an error that is worth a retry
 */
export async function acquire(turn: Turn, runtime: Runtime, claims: Claims): Promise<void> {
  try {
    awaitMajority(turn);
    await Promise.all(Object.entries(claims).map(([id, [name]]) => win(turn, runtime, id, name)));
  } catch (error) {
    // Only the end of the turn breaks a deadlock, so a handler must not get past this error.
    if ((error as LatticeError).code === "aborted") turn.rollBack(error);
    throw turn.letPass(error);
  }
}

/** Describes the requests of a turn that wait for no handler, and so cannot deadlock. */
export function askingFor(turn: Turn, runtime: Runtime): Asking {
  const { name, deadlineAt } = turn;
  const chain = chainFrom({ name, isStateless: true, request: { metadata: plainMetadata } });
  return { runtime, deadlineAt, metadata: { chain, readTag: turn.request.metadata.readTag } };
}

async function win(turn: Turn, runtime: Runtime, id: string, name: string): Promise<void> {
  const asking = askingFor(turn, runtime);
  const bid = (replaces: string | null): Promise<Pointer | null> => {
    turn.checkActive();
    return request(asking, claimKeyOf(id), "(claim-bid)", { candidate: turn.name, replaces });
  };
  for (let rival = await bid(null); rival !== null; rival = await bid(rival.ticket)) {
    // Most rivals hold the value, which they can say without waiting for their handlers.
    let standing = await request(asking, rival.candidate, "(claim-peek)", id);
    if (
      standing === "free" &&
      !turn.operation.isInternal &&
      !chainFrom(turn).includes(rival.candidate)
    )
      standing = await checkUnderLock(turn, runtime, id, rival);
    else if (standing !== "held") standing = await contest(turn, runtime, id, rival);
    if (standing === "held") throw taken(turn, runtime, name);
    if (standing !== "free") throw contended();
  }
}

/** Makes the rival part of the turn's transaction, which may have locked it already. */
function checkUnderLock(
  turn: Turn,
  runtime: Runtime,
  id: string,
  rival: Pointer,
): Promise<Standing> {
  const call = { operation: "(claim-locked)", input: id, options: {} };
  return ask(turn, runtime, { ...call, ...splitEntityName(rival.candidate) }) as Promise<Standing>;
}

/** Checks the rival in a turn of its own. That fails with `aborted` if the rival is busy, so nothing deadlocks. */
async function contest(
  turn: Turn,
  runtime: Runtime,
  id: string,
  rival: Pointer,
): Promise<Standing> {
  turn.checkActive();
  const chain = chainFrom(turn);
  if (chain.includes(rival.candidate)) {
    // The rival is waiting for this very call, so a retry would find its claim again.
    const asked = request(askingFor(turn, runtime), rival.candidate, "(claim-pending)", id);
    if (await asked.catch(() => false)) return "held";
    // The review gets its turn before the retry does.
    review(runtime, id, rival);
    throw contended();
  }
  const asking = { runtime, deadlineAt: turn.deadlineAt, metadata: { chain } };
  return request(asking, rival.candidate, "(claim-contest)", id).catch((error: unknown) => {
    review(runtime, id, rival, "(claim-contest)");
    throw error;
  });
}

function taken(turn: Turn, { turns }: Runtime, name: string): LatticeError {
  const what = `another key holds this ${name}`;
  const error = turnError(turn, "already_exists", what, { data: { name } });
  // Without a caller to tell, it counts among the handler's errors rather than its refusals.
  if (isUnattended(turn.request)) turns.meter.failures.threw(error, error);
  return accidental(error);
}
