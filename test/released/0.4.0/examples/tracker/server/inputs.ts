/** Rules for what users type. Forms show each message beside its field. */
import type { Fail } from "latticework";
import { z } from "zod";

export const text = (lengthMax: number) =>
  z.string().trim().min(1, "Fill this in.").max(lengthMax, `Use at most ${lengthMax} characters.`);

export const username = z
  .string()
  .trim()
  .toLowerCase()
  .regex(/^[a-z\d-]{2,30}$/, "Use 2 to 30 letters (a–z), digits or hyphens.");

/** Refuses a call because of one field, in the way that a schema does. */
export function refuse(ctx: { fail: Fail }, field: string, message: string): never {
  return ctx.fail("invalid_argument", message, { issues: [{ path: [field], message }] });
}
