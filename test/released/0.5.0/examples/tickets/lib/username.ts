/** A user's name, which is also the key of their wallet. */
import { z } from "zod";

export const username = z
  .string()
  .trim()
  .toLowerCase()
  .regex(/^[\p{L}\d]{1,20}$/u, "A name has up to 20 letters or digits, and no spaces.");
