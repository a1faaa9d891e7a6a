/** Tells the user when a new cluster may begin with less state than they expect. */
import type { Runtime } from "../../../runtime/feature.ts";
import type { Head } from "../format/head.ts";
import type { Buckets } from "../open-buckets.ts";

/** @param old the head as the previous cluster left it */
export function announceStart(
  { platform: { logger } }: Runtime,
  { own, source }: Buckets,
  old: Head | undefined,
): void {
  if (own === undefined) return;
  const { url } = own.archive;
  if (old?.instant === undefined) {
    if (source === undefined)
      logger.warn(
        `${url} holds no saved state, so this cluster starts empty; if you expected some, check --bucket`,
      );
  } else if (!old.isClosed && old.isStopping !== true)
    logger.warn(
      `the last cluster of ${url} did not stop cleanly: changes after its last save, usually a few seconds' worth, may be lost`,
    );
}
