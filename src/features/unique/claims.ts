/** The claims that a key stores, and the claim keys that belong to them. */
import { isRecord } from "../../definition/checks/options.ts";
import type { UniqueValue } from "../../definition/unique.ts";
import { DataError } from "../../model/data-error.ts";
import { entityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { unpairedSurrogateAt } from "../../model/names.ts";
import { idOf } from "../../runtime/context/id-of.ts";
import { winner } from "../../state/crdt/cell-entry.ts";
import { asCell, asDict } from "../../state/crdt/dict-node.ts";
import { claimsField } from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";
import { ifCommitted } from "../../state/settled.ts";

/** The maximum number of unique values that one key holds. */
export const claimsMax = 256;

/** The function name of claim keys. It has no definition. */
export const claimFunction = "latticework.claim";

export type Claim = readonly [name: string, value: UniqueValue];
/** Claims by their ids. */
export type Claims = Readonly<Record<string, Claim>>;
/** Values by name, as exports show them. */
export type PlainClaims = Readonly<Record<string, readonly UniqueValue[]>>;

export function claimKeyOf(id: string): EntityName {
  return entityName(claimFunction, id);
}

/**
 * Checks a name and a value, and returns the id of their claim. It is a hash, so any value makes a
 * valid key, and no claim key contains its value.
 */
export function claimIdOf(functionName: string, name: unknown, value: unknown): string {
  checkName(name);
  if (isText(value) || Number.isFinite(value))
    return idOf([functionName, name, value as UniqueValue]);
  throw new DataError("invalid_argument", name, "a unique value is a string or a finite number");
}

/** Checks what is given for one name: a value, an array of values, or `null`. */
export function claimsFor(functionName: string, name: string, given: unknown): Claims {
  checkName(name);
  const values = (given === null ? [] : [given].flat()) as UniqueValue[];
  checkClaimCount(values.length);
  return Object.fromEntries(
    values.map((value) => [claimIdOf(functionName, name, value), [name, value]]),
  );
}

export function checkClaimCount(count: number): void {
  if (count <= claimsMax) return;
  const problem = `a key can hold ${claimsMax} unique values: spread them over more keys`;
  throw new DataError("too_large", "claims", problem);
}

/** The claims that an entity stores, even if it has expired. */
export function claimsIn({ contents }: Entity): Claims {
  const cells = [...(asDict(contents.getHidden(claimsField))?.children ?? [])];
  return Object.fromEntries(
    cells.map(([id, cell]) => [id, winner(asCell(cell)!).value as unknown as Claim]),
  );
}

/**
 * The claims that a key needs its claim keys for: those that it stores, and those of its intent. No
 * other key can hold either until the transaction has ended.
 */
export function claimsAtStake(entity: Entity): Claims {
  return { ...claimsIn(entity), ...claimsIn(ifCommitted(entity)) };
}

export function hasClaims({ contents }: Entity): boolean {
  return contents.getHidden(claimsField) !== undefined;
}

export function plainClaimsOf(entity: Entity): PlainClaims {
  const claims = claimsIn(entity);
  const byName = new Map<string, UniqueValue[]>();
  for (const id of Object.keys(claims).sort()) {
    const [name, value] = claims[id]!;
    byName.set(name, [...(byName.get(name) ?? []), value]);
  }
  return Object.fromEntries(byName);
}

/** Checks the `claims` of an imported line. */
export function claimsFromPlain(functionName: string, plain: unknown): Claims {
  if (!isRecord(plain))
    throw new DataError("invalid_argument", "claims", "it must be an object of values by name");
  const all = Object.entries(plain).flatMap(([name, given]) =>
    Object.entries(claimsFor(functionName, name, given)),
  );
  checkClaimCount(all.length);
  return Object.fromEntries(all);
}

function checkName(name: unknown): asserts name is string {
  if (isText(name) && name !== "" && name.length <= limits.nameLengthMax) return;
  const problem = `it must be a string of 1 to ${limits.nameLengthMax} characters, such as "email"`;
  throw new DataError("invalid_argument", "the name of a unique value", problem);
}

function isText(value: unknown): value is string {
  return typeof value === "string" && unpairedSurrogateAt(value) < 0;
}
