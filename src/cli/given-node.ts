/** The `--node` arguments that a suggested command needs to reach the same cluster, if any. */
import { withoutLogin } from "../model/address-login.ts";
import { addressesOf } from "./addresses.ts";
import type { Invocation } from "./verb.ts";

const usual = "ws://127.0.0.1:7400";

export function givenNode({ options }: Invocation): readonly string[] {
  const addresses = addressesOf(options["node"]);
  const known = addressesOf(process.env["LATTICEWORK_NODE"]?.split(",") ?? usual).join(",");
  return addresses.join(",") === known ? [] : ["--node", addresses.map(withoutLogin).join(",")];
}
