/**
 * The close reasons that nodes send with the code `unauthenticated` when they do not share a
 * cluster secret. A close reason is limited to 123 bytes.
 */
import { closeCodes } from "./close-codes.ts";

const remedy = "give all nodes the same secret (option secret, LATTICEWORK_SECRET)";

export const otherSecretText = `another cluster secret or name: ${remedy}`;
export const secretMissingText = `only one of two nodes has a secret: ${remedy}`;

/** Whether a connection ended because two nodes do not share a secret. */
export function isSecretProblem(code: number, reason: string): boolean {
  const texts = [otherSecretText, secretMissingText];
  return code === closeCodes.unauthenticated && texts.includes(reason);
}
