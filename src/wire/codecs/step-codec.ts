/** The codec of the steps of transactions. It is written by hand, because each transaction takes several. */
import { lockReports, validations, type Step, type StepMessage } from "../step-messages.ts";
import { entityBytesMax, seenPartitions } from "./call-codec.ts";
import { list, name, oneOf, prose, text, type Incoming, type Outgoing } from "./field.ts";

const idBytesMax = 512;
const type = oneOf<Step["type"]>([
  "prepare",
  "prepared",
  "unprepared",
  "decide",
  "apply",
  "applied",
  "abort",
  "drop",
  "report",
]);
const validation = oneOf(validations);
const report = oneOf(lockReports);
const keys = list(text(entityBytesMax), Infinity);
const nodes = list(name, Infinity);
const flags = { decides: 1, inSession: 2, holdsReads: 1, hasSeen: 2 } as const;
const none: readonly never[] = [];

export function writeStep(to: Outgoing, { step }: StepMessage): void {
  const { bytes } = to;
  type.write(to, step.type);
  if (step.type === "applied") {
    bytes.varint(step.keys.length);
    for (const [attempt, key] of step.keys) {
      bytes.string(attempt);
      bytes.string(key);
    }
    return;
  }
  bytes.string(step.attempt);
  if (step.type === "prepare") {
    bytes.string(step.branch);
    bytes.string(step.decider);
    validation.write(to, step.validates);
    bytes.u8(Number(step.decides) * flags.decides + Number(step.inSession) * flags.inSession);
  } else if (step.type === "prepared") {
    const hasSeen = step.seen.length > 0;
    bytes.u8((step.holdsReads ? flags.holdsReads : 0) | (hasSeen ? flags.hasSeen : 0));
    keys.write(to, step.written);
    if (hasSeen) seenPartitions.write(to, step.seen);
  } else if (step.type === "decide") {
    keys.write(to, step.written);
    nodes.write(to, step.nodes);
  } else if (step.type === "unprepared") prose.write(to, step.problem);
  else if (step.type === "report") report.write(to, step.report);
}

export function readStep(from: Incoming): StepMessage {
  return { type: "step", step: readBody(from, type.read(from)) };
}

function readBody(from: Incoming, type: Step["type"]): Step {
  const { bytes } = from;
  if (type === "applied") {
    const applied: [string, string][] = [];
    for (let left = bytes.count(Infinity, 2); left > 0; left--)
      applied.push([bytes.string(idBytesMax), bytes.string(entityBytesMax)]);
    return { type, keys: applied };
  }
  const attempt = bytes.string(idBytesMax);
  switch (type) {
    case "prepare": {
      const branch = bytes.string(idBytesMax);
      const decider = bytes.string(entityBytesMax);
      const validates = validation.read(from);
      const bits = bytes.u8();
      const [decides, inSession] = [(bits & flags.decides) !== 0, (bits & flags.inSession) !== 0];
      return { type, attempt, branch, decider, decides, validates, inSession };
    }
    case "prepared": {
      const bits = bytes.u8();
      const written = keys.read(from);
      const seen = (bits & flags.hasSeen) === 0 ? none : seenPartitions.read(from);
      return { type, attempt, written, holdsReads: (bits & flags.holdsReads) !== 0, seen };
    }
    case "decide":
      return { type, attempt, written: keys.read(from), nodes: nodes.read(from) };
    case "unprepared":
      return { type, attempt, problem: prose.read(from) };
    case "report":
      return { type, attempt, report: report.read(from) };
    case "apply":
    case "abort":
    case "drop":
      return { type, attempt };
  }
}
