/** One node of `start --scale`. It does not outlive the process that started it. */
import { startedOf } from "../start/announce.ts";
import type { NodeFlags } from "../start/node-flags.ts";
import { onHangUp } from "../start/on-hang-up.ts";
import { runNode } from "../start/run-node.ts";
import type { RunVerb } from "../verb.ts";
import type { FromNode, ToNode } from "./messages.ts";

export const run: RunVerb = async ({ words: [file = "", flags = "{}"] }) => {
  const ending = new AbortController();
  const leave = (): void => ending.abort();
  // A terminal or systemd signals all processes, and the parent passes it on as well.
  for (const event of ["SIGINT", "SIGTERM", "disconnect"]) process.on(event, leave);
  onHangUp(leave);
  process.on("message", (message: ToNode) => {
    if (message === "leave") leave();
  });
  let retiring: Promise<void> | undefined;
  try {
    if (!process.connected) return;
    await runNode(file, JSON.parse(flags) as NodeFlags, ending.signal, (node) => {
      process.on("message", (message: ToNode) => {
        if (message === "measure")
          void node.demand().then((demand) => say({ type: "demand", demand }));
        if (message !== "retire") return;
        retiring = node.retire().then(
          (isRetired) => (isRetired ? say({ type: "retired" }) : undefined),
          // The others have died meanwhile: the parent starts all again.
          leave,
        );
      });
      void say({ type: "ready", ...startedOf(node) });
    });
    await retiring;
  } finally {
    process.channel?.unref();
  }
};

/** Sends a message to the parent process. Also resolves if the parent is gone. */
function say(message: FromNode): Promise<void> {
  return new Promise((resolve) => process.send?.(message, () => resolve()));
}
