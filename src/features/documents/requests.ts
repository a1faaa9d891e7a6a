/** Validates the requests of document editors. */
import { utf8Length } from "../../codec/utf8.ts";
import { decodeValue } from "../../codec/value-bytes.ts";
import { isRecord } from "../../definition/checks/options.ts";
import { editorLimits, type DocumentRequest } from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import { maxValueDepth } from "../../model/value.ts";

/** A document request with the id that its editor has chosen for itself. */
export type EditorRequest = DocumentRequest & { readonly editor: string };

type Check = (value: unknown) => boolean;

const idLengthMax = 64;
const isId: Check = (value) => typeof value === "string" && value.length <= idLengthMax;
const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array;

const members = new Map<unknown, Readonly<Record<string, Check>>>(
  Object.entries({
    join: {
      document: isCount,
      vector: (value) => isBytes(value) && value.length <= editorLimits.vectorBytesMax,
      writes: (value) => typeof value === "boolean",
    },
    poll: { log: isId, position: isCount },
    awareness: { entry: isAwareness },
    part: { index: isCount, bytes: isBytes },
    edit: {
      document: isCount,
      updates: (value) =>
        Array.isArray(value) && value.length <= editorLimits.updatesMax && value.every(isBytes),
      partCount: isCount,
    },
  } satisfies Record<DocumentRequest["type"], Record<string, Check>>),
);

/**
 * Decodes and validates an editor's request.
 * @throws LatticeError `invalid_argument` if it is malformed
 */
export function readRequest(input: Uint8Array): EditorRequest {
  const request: unknown = decodeValue(input);
  const given = isRecord(request) ? request : {};
  const checks = {
    type: (type: unknown) => members.has(type),
    editor: isId,
    ...members.get(given["type"]),
  };
  const wrong = Object.entries(checks).find(([name, check]) => !check(given[name]));
  if (wrong === undefined) return request as EditorRequest;
  throw new LatticeError(
    "invalid_argument",
    `the ${wrong[0]} of an editor's request is malformed or too large`,
  );
}

/** Whether the request writes, and therefore needs the `call` grant. */
export function isWriting(request: DocumentRequest): boolean {
  return request.type === "join"
    ? request.writes
    : request.type === "edit" || request.type === "part";
}

/**
 * Validates an awareness entry. The check is strict, because other editors parse and process its
 * state unchecked.
 */
function isAwareness(entry: unknown): boolean {
  if (!Array.isArray(entry) || entry.length !== 3) return false;
  const [client, clock, state] = entry as readonly unknown[];
  if (!isCount(client) || !isCount(clock) || typeof state !== "string") return false;
  try {
    if (utf8Length(state) > editorLimits.awarenessBytesMax) return false;
    const parsed: unknown = JSON.parse(state);
    return typeof parsed === "object" && nestsAtMost(parsed, maxValueDepth);
  } catch {
    return false;
  }
}

function nestsAtMost(value: unknown, depth: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return depth > 0 && Object.values(value).every((inner) => nestsAtMost(inner, depth - 1));
}
