/** Names a number of partitions in a message. */
export function partitionsText(count: number): string {
  return count === 1 ? "1 partition" : `${count} partitions`;
}
