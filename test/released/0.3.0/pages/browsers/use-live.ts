// use-live.ts
import { useMemo, useSyncExternalStore } from "react";

/** `undefined` until the first value is there. Errors go to the error boundary. */
export function useLive<T>(open: () => AsyncIterable<T>, dependencies: unknown[]): T | undefined {
  const { subscribe, read } = useMemo(() => storeOf(open), dependencies);
  return useSyncExternalStore(subscribe, read, read);
}

function storeOf<T>(open: () => AsyncIterable<T>) {
  let latest: T | undefined;
  let failure: { error: unknown } | undefined;
  return {
    read() {
      if (failure !== undefined) throw failure.error;
      return latest;
    },
    subscribe(changed: () => void) {
      const values = open()[Symbol.asyncIterator]();
      const follow = async (): Promise<void> => {
        for (let next = await values.next(); !next.done; next = await values.next()) {
          latest = next.value;
          changed();
        }
      };
      follow().catch((error: unknown) => {
        failure = { error };
        changed();
      });
      return () => void values.return?.();
    },
  };
}
