/** What the command line knows of a verb before it loads its code, so that help appears at once. */
import type { ExitCode } from "./exit-codes.ts";
import type { Terminal } from "./terminal.ts";

export interface Verb {
  /** With its arguments as commander writes them: `call <function/key> <operation> [input]`. */
  readonly usage: string;
  readonly group: VerbGroup;
  /** One line without a full stop. */
  readonly summary: string;
  /** What the line cannot say. */
  readonly details?: string;
  readonly options?: readonly VerbOption[];
  /** Words after `latticework`, and what they do. */
  readonly examples: readonly (readonly [command: string, does: string])[];
  readonly load: () => Promise<{ readonly run: RunVerb }>;
  /** Only for processes that this command starts itself. */
  readonly isInternal?: boolean;
}

export type VerbGroup = "Get started" | "Use" | "Operate" | "Set up";

export interface VerbOption {
  /** As commander writes them: `--nodes <count>`. */
  readonly flags: string;
  readonly says: string;
  readonly default?: string;
  /** May be given several times, or once with commas. */
  readonly isList?: true;
  /** Can also be set as a variable of the environment: `--min-nodes` as `LATTICEWORK_MIN_NODES`. */
  readonly isSetting?: true;
}

/** @returns the exit code; nothing means success */
export type RunVerb = (
  invocation: Invocation,
  terminal: Terminal,
) => Promise<ExitCode | undefined | void>;

export interface Invocation {
  /** The arguments, in order; those left out are missing. */
  readonly words: readonly string[];
  /** By the names of the flags in camel case. */
  readonly options: Readonly<Record<string, string | readonly string[] | boolean | undefined>>;
}
