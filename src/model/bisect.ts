/** Finds by binary search the first index at which `holds` is true, or else the list's length. */
export function bisect<T>(list: readonly T[], holds: (item: T, place: number) => boolean): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(list[middle]!, middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
