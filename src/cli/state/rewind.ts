/** `latticework state rewind cart/alice --to TIME`: gives a key the state that it had earlier. */
import { LatticeError } from "latticework";
import {
  instantText,
  notRestoredText,
  rewindWarning,
  strandedText,
  undoText,
  type Rewound,
} from "../../views/bucket-views.ts";
import { printable } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { Operator } from "../operate/operator.ts";
import { pasteable } from "../pasteable.ts";
import { targetOf } from "../target.ts";
import type { Terminal } from "../terminal.ts";
import { timeOfFlag } from "../time-flag.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { pastOf, pathOf } from "./past.ts";

interface RewindFlags {
  readonly to?: string;
  readonly as?: string;
  readonly yes?: boolean;
}

/** A key with large tables takes a while to read and to write. */
const patienceMs = 300_000;

export const run: RunVerb = async (invocation, terminal) => {
  const [name = ""] = invocation.words;
  const target = targetOf(name);
  const { to, as, yes } = invocation.options as RewindFlags;
  if (to === undefined) throw new UsageError("add the time, such as --to 2026-12-28T10:15Z");
  let time = timeOfFlag("--to", to);
  if (as !== undefined && targetOf(as).functionName !== target.functionName) {
    const example = `${target.functionName}/copy`;
    throw new UsageError(`--as names a key of the same function, such as ${example}`);
  }
  const operator = await Operator.reach(invocation);
  if (as === undefined && yes !== true) time = await confirmed(operator, terminal, name, time);
  const query = new URLSearchParams({ to: instantText(time), ...(as !== undefined && { as }) });
  const rewound = await operator.send<Rewound>(
    `rewind/${pathOf(target)}?${String(query)}`,
    "",
    patienceMs,
  );
  const { at, undoAt } = rewound;
  const written = as ?? name;
  const source = as === undefined ? "it" : printable(name);
  terminal.result(
    { key: written, at, undoAt },
    () => `${printable(written)} now has the state that ${source} had at ${instantText(at)}`,
  );
  tellCaveats(terminal, rewound);
  const node = givenNode(invocation);
  if (undoAt !== undefined) {
    const undo = pasteable(["state", "rewind", name, "--to", instantText(undoAt), ...node]);
    terminal.comment(`${undoText(undoAt)}:\n  ${undo}`);
  }
  terminal.next(["state", "get", written, ...node]);
};

function tellCaveats(terminal: Terminal, { warning, notRestored }: Rewound): void {
  if (warning !== undefined) terminal.caveat({ warning }, warning);
  if (notRestored !== undefined) terminal.caveat({ notRestored }, notRestoredText(notRestored));
}

/**
 * Asks before a key is replaced. Returns the time of the instant that was confirmed, because
 * another may be saved while the question is open.
 */
async function confirmed(
  operator: Operator,
  terminal: Terminal,
  name: string,
  time: number,
): Promise<number> {
  const { at, state, stranded } = await pastOf(operator, targetOf(name), time);
  if (state === undefined) {
    const message = `${name} had no state at ${instantText(at)}: choose another time`;
    throw new LatticeError("not_found", message);
  }
  if (stranded !== undefined) throw new LatticeError("failed_precondition", strandedText(stranded));
  const question = rewindWarning(name, at);
  if (await terminal.confirm(question)) return at;
  throw new UsageError(`${question} To confirm, add --yes`);
}
