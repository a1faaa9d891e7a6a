/**
 * Routing. The URL fragment holds the page and its parameters: `#state?function=cart&key=alice`.
 */
import { useLayoutEffect, useState } from "preact/hooks";

export type Choices = Readonly<
  Partial<
    Record<
      "function" | "key" | "prefix" | "after" | "operation" | "node" | "at" | OfSearch | OfWork,
      string
    >
  >
>;
type OfSearch =
  | "where"
  | "partial"
  | "order"
  | "direction"
  | "offset"
  | "query"
  | "input"
  | "keys"
  | "by"
  | "sum";
type OfWork = "kind" | "name" | "status" | "age" | "id";

export function usePlace(): { readonly page: string; readonly choices: Choices } {
  const [hash, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const moved = (): void => setHash(location.hash);
    addEventListener("hashchange", moved);
    return () => removeEventListener("hashchange", moved);
  }, []);
  const [page = "", query] = hash.slice(1).split("?");
  return { page, choices: Object.fromEntries(new URLSearchParams(query)) };
}

/** The link to the State page of the entity `name`, given as `function/key`. */
export function linkToKey(name: string): string {
  return linkTo("state", choicesOfKey(name));
}

export function choicesOfKey(name: string): Choices {
  const slash = name.indexOf("/");
  return { function: name.slice(0, slash), key: name.slice(slash + 1) };
}

export function linkTo(page: string, choices: Choices = {}): string {
  return `#${page}${queryOf(choices)}`;
}

/** The query of a URL with its question mark, or "". Empty parameters are omitted. */
export function queryOf(parameters: Readonly<Record<string, string>>): string {
  const given = Object.entries(parameters).filter(([, text]) => text !== "");
  return given.length === 0 ? "" : `?${String(new URLSearchParams(given))}`;
}
