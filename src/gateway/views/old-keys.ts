/** Warns of the keys that will expire because their function has been given a `ttlMs`. */
import type { LatticeNode } from "../../node/lattice-node.ts";
import { isoTime } from "../../platform/iso-time.ts";
import { sum } from "../../views/sum.ts";
import type { Remark } from "../../views/views.ts";
import { counted, printable } from "../../views/wording.ts";
import { survey } from "./survey.ts";

/** Returns one remark for each function. */
export async function oldKeysOf(node: LatticeNode): Promise<Remark[]> {
  const all = [...(await survey(node, "oldKeys")).values()].flat();
  return [...new Set(all.map(({ functionName }) => functionName))].sort().map((name) => {
    const counts = all.filter(({ functionName }) => functionName === name);
    const keys = counted(
      sum(counts, ({ count }) => count),
      "key",
    );
    const at = isoTime(Math.ceil(Math.max(...counts.map(({ lastExpireAt }) => lastExpireAt))));
    return {
      what: `${printable(name)} had ${keys} from before its ttlMs; those that are not written again expire by ${at}`,
      advice: "to keep them, call ctx.expireIn on them, or remove ttlMs before then",
    };
  });
}
