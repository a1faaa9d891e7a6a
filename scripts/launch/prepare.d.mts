/** Installs and builds what is missing. Resolves with the outcome of a step that has failed, if any. */
export function prepare(root: string): Promise<object | undefined>;
