/** Runs long work for watches, such as a search, in their share of the node's time. */
import type { Runtime } from "../../../runtime/feature.ts";

/** How long one piece of such work goes on before others get their turn. */
const pieceMs = 1;

/** Calls `next` until it is done, and resolves with its result. */
export function stepsOfWatches<T>(
  { turns, platform: { clock } }: Runtime,
  next: () => IteratorResult<void, T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const goOn = (): void => {
      const untilAt = clock.now() + pieceMs;
      try {
        let step = next();
        while (step.done !== true && clock.now() < untilAt) step = next();
        if (step.done === true) resolve(step.value);
        else turns.runInShare("(watches)", goOn);
      } catch (error) {
        // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors -- passed on
        reject(error);
      }
    };
    turns.runInShare("(watches)", goOn);
  });
}
