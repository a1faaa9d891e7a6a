// price.ts
export default function price({ quantity, each }: { quantity: number; each: number }): number {
  return quantity * each;
}
