/** What the loggers of simulated nodes keep, for the judges: defects, and who was declared dead. */
import type { NodeId } from "../../../src/model/ids.ts";
import type { Logger } from "../../../src/platform/platform.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import type { Verdict } from "./verdict-watch.ts";

export interface LoggedRecords {
  /** What a node reports as an error is a defect of it. */
  readonly defects: string[];
  readonly verdicts: Verdict[];
}

/** @param now virtual time */
export function recordingLogger(
  node: NodeId,
  { defects, verdicts }: LoggedRecords,
  now: () => number,
): Logger {
  const logger: Logger = {
    ...silentLogger,
    info: (message, fields) => {
      if (message !== "members: dead") return;
      verdicts.push({ by: node, about: (fields?.["nodes"] ?? []) as NodeId[], at: now() });
    },
    error: (message, fields) => {
      if (message.startsWith("refused a second node")) return;
      // Faults of the run, which the node is right to report.
      if (/input\/output error|the disk is full|^the disk hangs/.test(message)) return;
      // The invariants S7 and S8 judge whether the node was right to stop.
      if (message.includes("another cluster has taken over")) return;
      // A node that leaves while it is cut off is right to say where its state is.
      if (message.includes("What its nodes hold is saved aside")) return;
      // A node that is cut off from the deployed code is right to say so, and asks again.
      if (message.includes("its bundle is out of reach")) return;
      defects.push(`${node}: ${message} ${JSON.stringify(fields ?? {})}`.slice(0, 300));
    },
    child: () => logger,
  };
  return logger;
}
