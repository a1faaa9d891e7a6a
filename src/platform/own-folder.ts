/** Locates Latticework's own files, wherever the build has put this module. */

const ownPath = /(?:platform\/own-folder\.[jt]s|chunks\/latticework-[\w-]+\.js)$/;
/** Undefined in bundles that are written as CommonJS. */
const url = (import.meta.url as string | undefined) ?? "";

/**
 * The URL of the package's `dist/`, or of `src/` when the sources run. It is undefined if an
 * application has bundled the package.
 */
export const ownFolder = ownPath.test(url) ? url.replace(ownPath, "") : undefined;

/** Whether the sources run as TypeScript, as in this repository. */
export const runsSources = ownFolder !== undefined && url.endsWith(".ts");
