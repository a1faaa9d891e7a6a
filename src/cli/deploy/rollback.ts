/** `latticework rollback`: back to earlier code. State stays as it is. */
import { LatticeError } from "latticework";
import { secretFromEnvironment } from "../start/secret-from-environment.ts";
import type { RunVerb } from "../verb.ts";
import { orderRelease, reachFor } from "./order-release.ts";
import { rollBackBySecret } from "./rollback-by-secret.ts";

/** The codes with which an `auth` that has locked its operators out may answer. */
const lockouts = new Set(["unauthenticated", "permission_denied", "unavailable"]);

export const run: RunVerb = async (invocation, terminal) => {
  const [to = ""] = invocation.words;
  const query = { to, ...(invocation.options["force"] === true && { force: "" }) };
  const order = { page: "rollback", query, body: "" } as const;
  let isOrdered = false;
  try {
    const reached = await reachFor(invocation);
    isOrdered = true;
    return await orderRelease(order, reached, invocation, terminal);
  } catch (error) {
    if (!(error instanceof LatticeError) || !lockouts.has(error.code)) throw error;
    // An order whose outcome is unknown must not be followed by a second one.
    if (isOrdered && error.code !== "permission_denied") throw error;
    const secret = secretFromEnvironment();
    if (secret === undefined) throw withSecretAdvice(error);
    return rollBackBySecret(query, [secret].flat(), invocation, terminal);
  }
};

function withSecretAdvice(error: LatticeError): LatticeError {
  if (error.code === "unavailable") return error;
  const advice = "If auth admits no operator, set LATTICEWORK_SECRET to the cluster's secret";
  return new LatticeError(error.code, `${error.message}. ${advice}`);
}
