/**
 * The description of a subcommand ("verb"). It is separate from the implementation, so that help
 * can be shown without loading the subcommand's code.
 */
import type { ExitCode } from "./exit-codes.ts";
import type { Terminal } from "./terminal.ts";

export interface Verb {
  /**
   * The verb and its arguments in commander's syntax, such as `call <function/key> <operation>
   * [input]`.
   */
  readonly usage: string;
  readonly group: VerbGroup;
  /** A one-line description for the help, without a full stop. */
  readonly summary: string;
  /** Further text that the verb's own help shows after the summary. */
  readonly details?: string;
  readonly options?: readonly VerbOption[];
  /** Examples for the help text: the arguments after `latticework`, and what they do. */
  readonly examples: readonly (readonly [command: string, does: string])[];
  readonly load: () => Promise<{ readonly run: RunVerb }>;
  /**
   * Leaves the verb out of the lists of commands, because another has replaced it, or because only
   * this program runs it. It still works, and has its own `--help`.
   */
  readonly isHidden?: boolean;
}

export type VerbGroup = "Get started" | "Use" | "Operate" | "Set up";

export interface VerbOption {
  /** The option in commander's syntax, such as `--nodes <count>`. */
  readonly flags: string;
  readonly says: string;
  readonly default?: string;
  /** Whether the option can be repeated, or given a comma-separated list. */
  readonly isList?: true;
  /** Whether a comma in a list option is part of the value, as it may be of a key. */
  readonly keepsCommas?: true;
  /**
   * Whether an environment variable can set the option, as `LATTICEWORK_MIN_NODES` sets
   * `--min-nodes`.
   */
  readonly isSetting?: true;
}

/** Runs a verb, and returns its exit code. Returning nothing means success. */
export type RunVerb = (
  invocation: Invocation,
  terminal: Terminal,
) => Promise<ExitCode | undefined | void>;

export interface Invocation {
  /** The positional arguments that were given, in order. */
  readonly words: readonly string[];
  /** The values of the options, keyed by their names in camel case. */
  readonly options: Readonly<Record<string, string | readonly string[] | boolean | undefined>>;
}
