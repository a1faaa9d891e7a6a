/** Moves the code of a module that esbuild has written into a function. */
export function inFunctionScope(code: string): string;
