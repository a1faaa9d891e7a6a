import type { TestContext } from "node:test";

/** Lets the process outlive unhandled rejections, as `latticework start` does. */
export function outliveRejections(t: TestContext): void {
  const listeners = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection").on("unhandledRejection", () => undefined);
  t.after(async () => {
    await new Promise((resolve) => setImmediate(resolve));
    process.removeAllListeners("unhandledRejection");
    for (const listener of listeners) process.on("unhandledRejection", listener);
  });
}
