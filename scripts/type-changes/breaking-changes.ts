/**
 * Finds the changes of exported types that can stop a program from compiling. A program may build a
 * value of any exported type and pass it, or read one, so each type must be assignable both ways.
 */
import ts from "typescript";
import { pairedTypes, type Pair, type PairedTypes } from "./paired-types.ts";

/** Generic types can unfold without end, so members are followed only this deep. */
const depthMax = 6;

/** Returns a line for each change. Each folder holds a built package. */
export function breakingChanges(releasedFolder: string, currentFolder: string): string[] {
  const types = pairedTypes(releasedFolder, currentFolder);
  const found = types.pairs.flatMap((pair) => [
    ...mismatches(types, pair),
    ...goneMembers(types, pair),
    ...clashesWithSubclasses(pair),
  ]);
  return [...new Set([...types.problems, ...found])].sort();
}

/** Says in which direction the types are not assignable, and names the members at fault if it can. */
function mismatches(types: PairedTypes, pair: Pair, depth = 0): string[] {
  const { checker } = types;
  const { name, released, current } = pair;
  const lines = [
    ...(checker.isTypeAssignableTo(released, current) ? [] : ["refuses what programs passed"]),
    ...(checker.isTypeAssignableTo(current, released) ? [] : ["gives what programs cannot read"]),
  ].map((text) => `${name}: ${text}`);
  if (lines.length === 0 || depth === depthMax || !isObject(released) || !isObject(current))
    return lines;
  const ofMembers = checker.getPropertiesOfType(current).flatMap((member) => {
    const path = `${name}.${member.name}`;
    const before = namesakeOf(member, released);
    if (before === undefined) return isOptional(member) ? [] : [`${path}: is new, and required`];
    if (isOptional(before) !== isOptional(member))
      return `${path}: is now ${isOptional(member) ? "optional" : "required"}`;
    if (!types.isReleased(before)) return [];
    const [then, now] = [checker.getTypeOfSymbol(before), checker.getTypeOfSymbol(member)];
    return mismatches(types, { name: path, released: then, current: now }, depth + 1);
  });
  const callsOf = (type: ts.Type): string =>
    type
      .getCallSignatures()
      .map((call) => checker.signatureToString(call, undefined, ts.TypeFormatFlags.NoTruncation))
      .join();
  const isExplained = ofMembers.length > 0 && callsOf(released) === callsOf(current);
  return isExplained ? ofMembers : [...ofMembers, ...lines];
}

/** Finds members that no longer exist. If they were optional, the types are still assignable. */
function goneMembers({ checker, isReleased }: PairedTypes, pair: Pair): string[] {
  const found: string[] = [];
  const seen = new Set<ts.Type>();
  const typeOf = (symbol: ts.Symbol): ts.Type => checker.getTypeOfSymbol(symbol);
  const visit = (path: string, before: ts.Type, now: readonly ts.Type[], depth: number): void => {
    const candidates = now.flatMap(alternativesOf);
    for (const type of alternativesOf(before)) {
      if (depth === depthMax || seen.has(type) || candidates.includes(type)) continue;
      seen.add(type);
      for (const member of checker.getPropertiesOfType(type).filter(isReleased)) {
        const kept = candidates.flatMap((each) => namesakeOf(member, each) ?? []);
        if (kept.length === 0) found.push(`${path}.${member.name}: is gone`);
        else visit(`${path}.${member.name}`, typeOf(member), kept.map(typeOf), depth + 1);
      }
      const calls = candidates.flatMap((each) => each.getCallSignatures());
      for (const call of type.getCallSignatures()) {
        const results = calls.map((each) => each.getReturnType());
        visit(`${path}()`, call.getReturnType(), results, depth + 1);
        for (const [at, parameter] of call.parameters.entries()) {
          const kept = calls.flatMap((each) => each.parameters[at] ?? []);
          visit(`${path}(${parameter.name})`, typeOf(parameter), kept.map(typeOf), depth + 1);
        }
      }
      const [argument] = argumentsOf(checker, type);
      const others = candidates.flatMap((each) => argumentsOf(checker, each));
      if (argument !== undefined) visit(`${path}<>`, argument, others, depth + 1);
    }
  };
  visit(pair.name, pair.released, [pair.current], 0);
  return found;
}

/** A new member of a class, even an optional one, conflicts with a subclass that has its own. */
function clashesWithSubclasses({ name, released, current }: Pair): string[] {
  if (!current.isClass()) return [];
  return current
    .getProperties()
    .filter((member) => !namesakeOf(member, released))
    .map((member) => `${name}.${member.name}: is new, and a subclass may have its own`);
}

/** Members that are named by a symbol, such as `Symbol.asyncIterator`, are found too. */
function namesakeOf({ escapedName }: ts.Symbol, type: ts.Type): ts.Symbol | undefined {
  return type.getApparentProperties().find((member) => member.escapedName === escapedName);
}

/** The type arguments of an array, a promise or the like. */
function argumentsOf(checker: ts.TypeChecker, type: ts.Type): readonly ts.Type[] {
  const isReference =
    type.flags & ts.TypeFlags.Object &&
    (type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference;
  return isReference ? checker.getTypeArguments(type as ts.TypeReference) : [];
}

function alternativesOf(type: ts.Type): readonly ts.Type[] {
  return type.isUnion() ? type.types : [type];
}

function isObject({ flags }: ts.Type): boolean {
  return (flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0;
}

function isOptional({ flags }: ts.Symbol): boolean {
  return (flags & ts.SymbolFlags.Optional) !== 0;
}
