/**
 * `latticework token mint ann`: generates a client token, and the hashed entry that nodes verify it
 * with.
 */
import { createHash, randomBytes } from "node:crypto";
import type { Grant, KnownToken } from "latticework/node";
import { checkPrincipal } from "../../model/principal.ts";
import type { Invocation, RunVerb } from "../verb.ts";

const tokenBytes = 32;

export const run: RunVerb = (invocation, terminal) => {
  const [id = ""] = invocation.words;
  const token = randomBytes(tokenBytes).toString("base64url");
  const known: KnownToken = {
    id,
    sha256: createHash("sha256").update(token).digest("hex"),
    grants: grantsOf(invocation),
  };
  checkPrincipal(known);
  terminal.result({ token, known }, () => token);
  terminal.comment(
    `Give the token to ${id}; it is not shown again. For the nodes:\n` +
      `  tokenAuth([${JSON.stringify(known)}])`,
  );
  return Promise.resolve();
};

/** The grants that the options describe. By default, the token may call, query and watch everything. */
function grantsOf({ options }: Invocation): readonly Grant[] {
  const { may, functions, keys, exactKey } = options as Readonly<
    Record<string, readonly string[] | undefined>
  >;
  const grant = {
    may: (may ?? ["call", "query", "watch"]) as Grant["may"],
    ...(functions && { functions }),
  };
  const limited = [keys && { prefix: keys }, exactKey && { exact: exactKey }].filter(
    (some) => some !== undefined,
  );
  return limited.length === 0 ? [grant] : limited.map((some) => ({ ...grant, keys: some }));
}
