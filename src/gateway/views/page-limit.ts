import { LatticeError } from "../../model/error.ts";

const pageDefault = 50;

/** Parses the `limit` of a request for a page. @throws LatticeError `invalid_argument` */
export function limitOf(text: string | undefined, most: number): number {
  const limit = Number(text ?? pageDefault);
  if (Number.isInteger(limit) && limit >= 1 && limit <= most) return limit;
  throw new LatticeError(
    "invalid_argument",
    `limit must be an integer from 1 to ${most}; to get the next page, pass this page's 'next' as 'after'`,
  );
}
