/** First character of the names of internal operations; no handler's name can start with it. */
const internalPrefix = "(".charCodeAt(0);

export function isInternalName(operation: string): boolean {
  return operation.charCodeAt(0) === internalPrefix;
}
