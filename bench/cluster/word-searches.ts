/** The sizes of the two indexes of words that are compared, and the searches in them. */

export const keyCounts = { small: 20_000, large: 200_000 } as const;

/** What is typed, given a word that ten titles have. All titles have "film" and "series". */
export const typedTexts = {
  "ten matches": (rare: string) => `film ${rare} ser`,
  "one letter": () => "m",
};

export function operationName(search: string, keyCount: number): string {
  return `${search} among ${keyCount.toLocaleString("en-US")} keys`;
}
