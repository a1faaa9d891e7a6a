/** Runs in a worker thread. */
import { scryptSync } from "node:crypto";

/** One of the settings that OWASP recommends. A hash takes 32 MiB. */
const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 };

/** @param {{ password: string, salt: string }} input */
export default function hashPassword({ password, salt }) {
  return scryptSync(password.normalize(), salt, 32, cost).toString("hex");
}
