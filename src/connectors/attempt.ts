/** Puts time limits on calls to adapters, and makes their errors safe to show. */
import { readableText } from "../platform/readable-fields.ts";

const problemLengthMax = 500;

/**
 * Calls `run` with a timeout. Rejects after `ms` milliseconds or when `outer` is aborted, even if
 * `run` ignores its signal.
 */
export async function within<R>(
  ms: number,
  outer: AbortSignal,
  run: (signal: AbortSignal) => Promise<R>,
): Promise<R> {
  outer.throwIfAborted();
  const ending = new AbortController();
  const passOn = (): void => ending.abort(outer.reason);
  outer.addEventListener("abort", passOn);
  const timer = setTimeout(() => ending.abort(new Error(`no answer in ${ms / 1_000} s`)), ms);
  try {
    return await unlessAborted(ending.signal, run(ending.signal));
  } finally {
    clearTimeout(timer);
    outer.removeEventListener("abort", passOn);
  }
}

export function unlessAborted<R>(signal: AbortSignal, work: Promise<R>): Promise<R> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    Promise.resolve(work)
      .then(resolve, reject)
      .finally(() => signal.removeEventListener("abort", abort));
  });
}

/**
 * Describes an error and its cause for operators, with credentials removed. The text is never
 * empty.
 */
export function problemOf(error: unknown): string {
  const { cause } = Object(error) as Partial<Error>;
  const texts = new Set([error, ...(cause === undefined ? [] : [cause])].map(textOf));
  const problem = readableText([...texts].join(": ")).slice(0, problemLengthMax);
  // The cut may have left half a character, which no value can hold.
  return Buffer.from(problem).toString();
}

function textOf(error: unknown): string {
  const { message = String(error), code = "" } = Object(error) as Partial<NodeJS.ErrnoException>;
  // A failure to reach any address of a host has no message.
  return message || code || "an error without a message";
}
