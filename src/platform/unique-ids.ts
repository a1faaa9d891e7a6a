/**
 * Generates unique ids outside simulations, with nanoid: 21 characters that carry 126 random bits
 * from the operating system.
 */
import { nanoid } from "nanoid";
import type { Ids } from "./platform.ts";

export const uniqueIds: Ids = Object.freeze({ unique: () => nanoid() });
