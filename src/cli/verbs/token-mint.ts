/**
 * `latticework token mint ann`: generates a client token, and the hashed entry that nodes verify it
 * with.
 */
import { createHash, randomBytes } from "node:crypto";
import type { ExactKeys, Grant, KnownToken } from "latticework/node";
import { checkPrincipal } from "../../model/principal.ts";
import type { Invocation, RunVerb } from "../verb.ts";

const tokenBytes = 32;

export const run: RunVerb = (invocation, terminal) => {
  const [id = ""] = invocation.words;
  const token = randomBytes(tokenBytes).toString("base64url");
  const grants = grantsOf(invocation);
  const known: KnownToken<ExactKeys> = {
    id,
    sha256: createHash("sha256").update(token).digest("hex"),
    ...(grants === undefined ? {} : { grants }),
  };
  checkPrincipal(known);
  terminal.result({ token, known }, () => token);
  terminal.comment(
    `Give the token to ${id}; it is not shown again. For the nodes:\n` +
      `  tokenAuth([${JSON.stringify(known)}])`,
  );
  return Promise.resolve();
};

/**
 * The grants that the options describe. Without options this is `undefined`, which lets the token
 * call, query and watch everything.
 */
function grantsOf({ options }: Invocation): readonly Grant<ExactKeys>[] | undefined {
  const { may, functions, keys, exactKey } = options as Readonly<
    Record<string, readonly string[] | undefined>
  >;
  if ((may ?? functions ?? keys ?? exactKey) === undefined) return undefined;
  const grant = {
    may: (may ?? ["call", "query", "watch"]) as Grant["may"],
    ...(functions && { functions }),
  };
  const limited = [keys, exactKey && { exact: exactKey }].filter((some) => some !== undefined);
  return limited.length === 0 ? [grant] : limited.map((some) => ({ ...grant, keys: some }));
}
