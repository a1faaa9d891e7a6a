/** Tests a store's conditional writes on an object of one byte, in the ways that the head uses them. */
import { LatticeError } from "../../../model/error.ts";
import type { Platform } from "../../../platform/platform.ts";
import { isTransient, type Archive } from "../archive.ts";

type Finding = "honors" | "ignores" | "refuses";

/**
 * Whether the store refuses the writes whose conditions are not met.
 * @throws LatticeError `incompatible` if it also refuses those whose conditions are met
 */
export async function honorsConditions(
  archive: Archive,
  { ids }: Pick<Platform, "ids">,
): Promise<boolean> {
  const probe = async (): Promise<Finding> => {
    const key = `probe-${ids.unique()}`;
    try {
      return await tryConditions(archive, key);
    } finally {
      await archive.delete(key).catch((error: unknown) => {
        if (!isTransient(error)) throw error;
      });
    }
  };
  if ((await probe()) === "honors") return true;
  // A running cluster may have swept the object away in the middle of the first test.
  const finding = await probe();
  if (finding !== "refuses") return finding === "honors";
  throw new LatticeError(
    "incompatible",
    `${archive.url} is in a store that refuses conditional writes even with the right ETag, so ` +
      "nothing could be saved: use another store, or bypass any proxy that changes ETags",
  );
}

/** Deletes the objects that interrupted probes have left. */
export async function sweepProbes(archive: Archive): Promise<void> {
  const { value: keys = [] } = await archive.list("", "probe-").next();
  for (const key of keys) if (/^probe-[\w-]+$/.test(key)) await archive.delete(key);
}

async function tryConditions(archive: Archive, key: string): Promise<Finding> {
  // Each write has other contents, because a version may be their hash.
  let count = 0;
  const swap = (expected?: string) => archive.swap(key, Uint8Array.of(count++), expected);
  const first = await swap();
  if (first === undefined || (await swap(first)) === undefined) return "refuses";
  return (await swap(first)) === undefined && (await swap()) === undefined ? "honors" : "ignores";
}
