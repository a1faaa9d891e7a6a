/**
 * The number of buckets in the histogram that finds the least used items in linear time, without
 * sorting. To get an item's bucket, its usage is written as a 32-bit float, and the upper 16 bits
 * are taken. These bits sort like the positive numbers they encode, with a precision of 1 %.
 */
const bucketCount = 0x8000;

/**
 * Returns the indexes of the least used items.
 * @param count the number of items, whose indexes are 0 … count − 1
 * @param wanted how many to pick; ties go to the lower index
 * @param useOf returns an item's usage, a number ≥ 0
 */
export function leastUsed(
  count: number,
  wanted: number,
  useOf: (item: number) => number,
): readonly number[] {
  const buckets = new Uint16Array(count);
  const sizes = new Uint32Array(bucketCount);
  const float = new Float32Array(1);
  const bits = new Uint32Array(float.buffer);
  for (let item = 0; item < count; item += 1) {
    float[0] = useOf(item);
    const bucket = bits[0]! >>> 16;
    buckets[item] = bucket;
    sizes[bucket]! += 1;
  }
  let last = 0;
  let below = 0;
  while (below + sizes[last]! < wanted) {
    below += sizes[last]!;
    last += 1;
  }
  // How many to take from the last bucket.
  let room = wanted - below;
  const picked: number[] = [];
  for (let item = 0; item < count; item += 1) {
    const bucket = buckets[item]!;
    if (bucket > last || (bucket === last && room === 0)) continue;
    if (bucket === last) room -= 1;
    picked.push(item);
  }
  return picked;
}
