/** A hook that supplies a component with the latest value from a URL, retrying after failures. */
import { useEffect, useState } from "preact/hooks";
import { isRefusal, problemOf, type Problem } from "./requests.ts";

/**
 * The state of a request. Neither `value` nor `problem` is set while it first loads. If both are
 * set, the value is stale.
 */
export interface Asked<T> {
  readonly value?: T | undefined;
  readonly problem?: Problem;
}

/**
 * Returns the latest value that `open` has yielded for `path`, and any error since.
 * @param path the path to request, or `undefined` to request nothing
 * @param againMs the pause before a source that has ended or failed is opened again
 */
export function useSource<T>(
  path: string | undefined,
  open: (path: string, signal: AbortSignal) => AsyncIterable<T>,
  againMs: number,
): Asked<T> {
  const [asked, setAsked] = useState<Asked<T> & { readonly path?: string }>({});
  useEffect(() => {
    if (path === undefined) return undefined;
    const leaving = new AbortController();
    const { signal } = leaving;
    let value: T | undefined;
    const read = async (): Promise<void> => {
      try {
        for await (value of open(path, signal)) setAsked({ path, value });
      } catch (error) {
        const problem = problemOf(error);
        if (isRefusal(problem)) value = undefined;
        if (!signal.aborted) setAsked({ path, value, problem });
      }
    };
    void (async () => {
      while (!signal.aborted) {
        await read();
        await new Promise((resolve) => setTimeout(resolve, againMs));
        // A hidden tab gets no animation frames, so it stops making requests.
        await new Promise(requestAnimationFrame);
      }
    })();
    return () => leaving.abort();
  }, [path]);
  return asked.path === path ? asked : {};
}
