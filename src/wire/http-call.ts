/**
 * What `latticework/http` and a node exchange: one attempt of a call per `POST`. Both bodies are
 * encoded `Value`s. Nothing of the call is in the URL or the headers, which cannot carry every key.
 */
import type { WhenSplit } from "../model/acks.ts";
import { unconnectedSuffix } from "../model/ids.ts";
import type { FailureMessage, ReplyMessage } from "./messages.ts";

/** The path below `/fn/`. No function can have this name. */
export const httpCallPath = ":call";
/** May follow that path in a request whose token is in `Lattice-Authorization`, and changes nothing. */
export const movedTokenSegment = "token";
export const httpCallType = "application/vnd.latticework.call";
/** The type of an answer that has taken longer than `beatMs`: spaces, then the outcome in base64. */
export const slowAnswerType = "application/vnd.latticework.slow-answer";
/** A probe or a sample has this share of the size of the transfer whose time it predicts. */
export const sampleShare = 1 / 32;

/** What a caller must know about an operation to time and retry its calls. */
export interface CallTerms {
  /** Nodes recognize the retries of `protected` calls. `stateless` ones would run again. */
  readonly kind: "query" | "protected" | "stateless";
  readonly deadlineMs: number;
}

/** An attempt, with the terms that its caller assumes. The other fields are as in `CallMessage`. */
export interface HttpAttempt extends Omit<CallTerms, "kind"> {
  /** No operation has the kind `probe`, so such an attempt runs nothing. */
  readonly kind: CallTerms["kind"] | "probe";
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly input: Uint8Array;
  /** The options of `.with` that concern nodes. */
  readonly options: object;
  readonly timeoutMs: number;
  /** The secret from which the caller id is derived, or "". */
  readonly secret: string;
  /** A caller makes one call at a time, so this also acknowledges all its earlier calls. */
  readonly number: number;
  readonly endsAt: number;
  readonly ageTime: number;
  /** Is the same in a call's copies, even while `ageTime` is 0. */
  readonly ageId: string;
  readonly retry: boolean;
  readonly degradedAllowed: boolean;
  /** How often the node is to show that it is still working. */
  readonly beatMs?: number | undefined;
  /**
   * Asks for only a sample of a large answer, because an earlier request may still be downloading it.
   */
  readonly takesSample?: boolean | undefined;
  /** Differs in every request, so that no cache has an answer for it. Nodes ignore it. */
  readonly nonce?: string;
}

/**
 * Returns the caller id for the hexadecimal SHA-256 of a secret. One caller serves many users, who
 * see its id in errors. If that sufficed to call under it, one user could void the calls of others.
 */
export function callerOfHash(hash: string): string {
  return hash.slice(0, 32) + unconnectedSuffix;
}

export interface HttpOutcome {
  readonly terms: CallTerms;
  readonly whenSplit: WhenSplit;
  /** The cluster time, or 0 if the node does not know it yet. */
  readonly time: number;
  readonly principal: string;
  /** Absent if the attempt did not run, because it assumed other terms, or if there is a `sample`. */
  readonly answer?: ReplyMessage | FailureMessage | undefined;
  readonly sample?: AnswerSample | undefined;
}

/** Takes the place of a large result. The time that it takes to arrive tells how long the whole would. */
export interface AnswerSample {
  readonly bytes: Uint8Array;
  readonly wholeBytes: number;
  /** How long the request was at the node. */
  readonly workMs: number;
}
