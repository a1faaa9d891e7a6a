/** True when `dist/` is missing or older than a source; false: it is what `npm run build` would make. */
export function needsBuild(root: string): boolean;

/** True when `docs/api/` or `llms.txt` is missing or older than a source. */
export function needsDocs(root: string): boolean;
