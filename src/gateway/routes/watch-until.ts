/** Lets something other than its reader end a watch. */
import type { Watch } from "../../definition/calling/watch.ts";

/**
 * @param begin is called for each loop over the watch, and returns a function that is called when the
 *   loop is over. Its `end` finishes the loop, or makes it throw an error
 */
export function watchUntil(
  watch: Watch<unknown>,
  begin: (end: (error?: Error) => void) => () => void,
): Watch<unknown> {
  return {
    request: watch.request,
    sync: () => watch.sync(),
    [Symbol.asyncIterator]() {
      const values = watch[Symbol.asyncIterator]();
      let failure: Error | undefined;
      const over = begin((error) => {
        failure ??= error;
        void values.return!();
      });
      const guarded: AsyncIterableIterator<unknown> = {
        async next() {
          try {
            const result = await values.next();
            if (failure !== undefined) throw failure;
            if (result.done === true) over();
            return result;
          } catch (error) {
            over();
            throw error;
          }
        },
        return() {
          over();
          return values.return!();
        },
        [Symbol.asyncIterator]: () => guarded,
      };
      return guarded;
    },
  };
}
