/** Turns file system errors of the data folder into messages that name the cause and the fix. */
import { LatticeError } from "../model/error.ts";

/** The cause and the suggested fix for each Node.js error code. */
const texts: Readonly<Record<string, readonly [string, string]>> = {
  EBUSY: [
    "another process uses it",
    "Two nodes cannot share a folder: stop the other one, or give this one its own",
  ],
  ENOSPC: ["the disk is full", "Make room there"],
  EDQUOT: ["the disk quota is used up", "Make room there, or raise the quota"],
  EFBIG: ["its files may not grow", "Raise the limit on the size of files (ulimit -f)"],
  EACCES: ["no permission", "Let the user that this process runs as read and write there"],
  EPERM: ["no permission", "Let the user that this process runs as read and write there"],
  EROFS: [
    "it is read-only",
    "Mount it writable; if it was, the system log says why the disk is not any more",
  ],
  ENOENT: ["it is gone", "Mount it again, or restore it and restart the node"],
  ENOTDIR: ["there is a file in its place", "Name a folder"],
  EIO: ["input/output error", "The disk may be failing: see the system log, and replace it"],
  EMFILE: ["this process has too many open files", "Raise its limit (ulimit -n)"],
  ENFILE: ["the system has too many open files", "Raise its limit"],
  ETIMEDOUT: ["the disk does not keep up", "Find out what slows it down, or use a faster one"],
};
/**
 * Error codes that share another code's message, such as those of vanished devices and network
 * folders.
 */
const sameAs: Readonly<Record<string, string>> = {
  EEXIST: "ENOTDIR",
  ENODEV: "ENOENT",
  ENXIO: "ENOENT",
  ENOTCONN: "ENOENT",
  ESTALE: "ENOENT",
};

const fullCodes: ReadonlySet<unknown> = new Set(["ENOSPC", "EDQUOT", "EFBIG"]);

/**
 * Whether a storage failure means that the disk is full. Unlike a permission error, that may
 * resolve itself.
 */
export function isFull(failure: LatticeError): boolean {
  return fullCodes.has((failure.cause as { code?: unknown } | undefined)?.code);
}

/**
 * Converts a file system error in the data folder at `path` to an error that names the cause and
 * the fix.
 */
export function storageFailure(path: string, cause: unknown): LatticeError {
  if (cause instanceof LatticeError) return cause;
  const message = `the data folder ${path}: ${explain(cause)}`;
  return new LatticeError("failed_precondition", message, { cause });
}

/** The error for synced bytes that cannot be read back from `file`. */
export function readFailure(file: string, position: number, cause: unknown): LatticeError {
  const message = `${file} cannot be read at byte ${position}: ${explain(cause)}`;
  return new LatticeError("failed_precondition", message, { cause });
}

function explain(cause: unknown): string {
  const { code = "", message = String(cause) } = cause as { code?: string; message?: string };
  const known = texts[sameAs[code] ?? code];
  return known === undefined ? message : `${known[0]}. ${known[1]}.`;
}
