/** Tells a function's code from the code that blocked a node, on any machine. */
import { hash53 } from "../../codec/hash53.ts";
import { unwrapped } from "../../definition/handler.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";

const known = new WeakMap<RegisteredFunction, string>();

/** Of its `version` and the text of its handlers, queries and `migrate`; not of what these call. */
export function fingerprintOf(registered: RegisteredFunction): string {
  let fingerprint = known.get(registered);
  if (fingerprint === undefined) {
    const { operations, definition, settings } = registered;
    const { migrate } = definition;
    const code = [...operations.values()].map(({ run }) => unwrapped(run));
    const texts = [...code, ...(migrate === undefined ? [] : [migrate])].map((each) =>
      Function.prototype.toString.call(each),
    );
    fingerprint = hash53(JSON.stringify([settings.version, texts])).toString(36);
    known.set(registered, fingerprint);
  }
  return fingerprint;
}
