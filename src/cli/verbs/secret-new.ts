/** `latticework secret new`: generates the secret that the nodes of a cluster share. */
import { randomBytes } from "node:crypto";
import type { RunVerb } from "../verb.ts";

const secretBytes = 32;

export const run: RunVerb = (_, terminal) => {
  const secret = randomBytes(secretBytes).toString("base64url");
  terminal.result({ secret }, () => secret);
  terminal.comment(
    "If it is the cluster's secret, give it to all nodes as LATTICEWORK_SECRET, or as a file named by LATTICEWORK_SECRET_FILE.",
  );
  return Promise.resolve();
};
