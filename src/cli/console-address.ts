/** Where a browser finds the console of the node at `ws://…` or `wss://…`. */
export function consoleAddress(nodeAddress: string): string {
  return `${nodeAddress.replace(/^ws/, "http")}/console`;
}
