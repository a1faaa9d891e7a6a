/**
 * Reads the cluster's secret from `LATTICEWORK_SECRET`, or the file named by
 * `LATTICEWORK_SECRET_FILE`. During a rotation there are two, separated by whitespace, the new one
 * first. `startNode` itself reads neither variable.
 */
import { LatticeError } from "../../model/error.ts";
import { readTextFile } from "../../platform/node/text-file.ts";

type Secret = string | readonly [string, string];

/**
 * The value for the node option `secret`, or `undefined` if the environment has none.
 * @throws LatticeError `invalid_argument` if the file cannot be read or holds no secret
 */
export function secretFromEnvironment(
  environment: Readonly<Record<string, string | undefined>> = process.env,
): Secret | undefined {
  const { LATTICEWORK_SECRET: text, LATTICEWORK_SECRET_FILE: file } = environment;
  if (text !== undefined && text !== "") return secretsIn(text, "LATTICEWORK_SECRET");
  if (file === undefined || file === "") return undefined;
  const where = `LATTICEWORK_SECRET_FILE ${file}`;
  try {
    return secretsIn(readTextFile(file), where);
  } catch (cause) {
    if (cause instanceof LatticeError) throw cause;
    const message = `${where} cannot be read: ${(cause as Error).message}`;
    throw new LatticeError("invalid_argument", message, { cause });
  }
}

function secretsIn(text: string, where: string): Secret {
  const [first, second, ...others] = text.trim().split(/\s+/);
  if (first !== undefined && first !== "" && others.length === 0) {
    return second === undefined ? first : [first, second];
  }
  throw new LatticeError(
    "invalid_argument",
    `${where} must hold one secret, or two during a rotation: the new one, then the old one, separated by whitespace`,
  );
}
