import { instantText, type PastView } from "../../views/bucket-views.ts";
import type { Operator } from "../operate/operator.ts";
import type { Target } from "../target.ts";

/** Reads a key from the cluster's bucket, as it was at the newest instant at or before `time`. */
export function pastOf(operator: Operator, target: Target, time: number): Promise<PastView> {
  const page = `past/${pathOf(target)}?at=${instantText(time)}`;
  return operator.gather<PastView>(page);
}

/** A key as one segment of a URL's path, so that a key such as `..` is not resolved. */
export function pathOf({ functionName, key }: Target): string {
  return encodeURIComponent(`${functionName}/${key}`);
}
