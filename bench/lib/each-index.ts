/** Makes one call for each number from `from` up to but not including `to`, several at a time. */
export async function eachIndex(
  from: number,
  to: number,
  call: (index: number) => Promise<unknown>,
  concurrency = 64,
): Promise<void> {
  let next = from;
  const work = async (): Promise<void> => {
    while (next < to) await call(next++);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}
