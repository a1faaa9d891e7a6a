import { isPresent } from "./crdt/dict-node.ts";
import type { Entity } from "./entity.ts";
import { loadedYjs } from "./yjs.ts";

/** The names of the users' fields in which an entity holds data, whether or not code declares them. */
export function filledFieldsOf({ contents, documents }: Entity): readonly string[] {
  const present = contents.entries(false).filter(([, node]) => isPresent(node));
  // A node that has not loaded Yjs has run no code that shows texts, lists or documents.
  const shared = loadedYjs() === undefined ? [] : documents.fields();
  return [
    ...present.map(([field]) => field.slice(field.indexOf("/") + 1)).filter((name) => name !== ""),
    ...shared.map(([name]) => name),
  ];
}
