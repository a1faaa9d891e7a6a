/** Lets a simulated node accept deploys. */
import type { Functions } from "../../../src/entry/main.ts";
import type { CodeWorld } from "../../../src/features/deploy/running-code.ts";
import { sha256 } from "../../../src/platform/node/sha256.ts";

/** @param functionsOf turns a bundle into its functions */
export function codeWorld(
  own: Functions,
  functionsOf: (source: Uint8Array) => Functions,
): CodeWorld {
  return {
    own,
    sha256,
    remembered: undefined,
    remember: () => Promise.resolve(),
    close: () => undefined,
    residentBytes: () => 0,
    probation: { begin: () => undefined, faultOf: () => undefined },
    load: (_, source) => Promise.resolve({ functions: functionsOf(source) }),
  };
}
