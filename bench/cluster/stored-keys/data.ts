/** Orders and chats. They consist of many small objects, whose cost a few long strings would hide. */
import { createHash } from "node:crypto";

/** An order with all of these lines is 20 KB of JSON. */
export const orderLines = Array.from({ length: 150 }, (_, index) => {
  const [title, note] = [textOf(`title ${index}`, 18), textOf(`note ${index}`, 50)];
  return [`sku-${index}`, { title, note, cents: 99 + index, quantity: 1, isGift: false }] as const;
});
export type OrderLine = (typeof orderLines)[number][1];
export const orderBytes = 20_000;

/** One page of a chat. Each message has 1 KB. */
export const messages = Array.from({ length: 50 }, (_, index) => ({
  author: `member-${index}`,
  text: textOf(`message ${index}`, 970),
}));
export type Message = (typeof messages)[number];

export interface Orders {
  readonly name: string;
  readonly count: number;
  readonly lineCount: number;
}

/** What a shop holds: 180 MB at full size. */
export function stockOf(isSmoke: boolean) {
  const divisor = isSmoke ? 10 : 1;
  return {
    small: { name: "2 KB", count: 20_000 / divisor, lineCount: orderLines.length / 10 },
    large: { name: "20 KB", count: 2_500 / divisor, lineCount: orderLines.length },
    chats: { count: 18, rowCount: 5_000 / divisor },
  };
}

/** A prime, so that steps of this length reach every order. */
const stride = 997;

/** The key of the nth visit. All other orders come before one is repeated, so it is no longer awake. */
export function orderKeyOf({ count, lineCount }: Orders, visit: number): string {
  return `${lineCount}-${(visit * stride) % count}`;
}

function textOf(seed: string, length: number): string {
  return createHash("shake128", { outputLength: length / 2 })
    .update(seed)
    .digest("hex");
}
