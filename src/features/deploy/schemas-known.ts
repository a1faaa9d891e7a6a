/** Keeps code with schemas out of a cluster in which an older node would run it without them. */
import type { Functions } from "../../definition/function-definition.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { Registry } from "../../runtime/registry/registry.ts";
import { hasSchema } from "../../state/schemas.ts";
import { definitionsIn } from "./impact/plan.ts";

/** The first protocol version whose nodes know the schemas of state fields. */
const schemasProtocol = 15;

/** Every node checks this as it loads the code, because an older one may be leading the deploy. */
export function checkSchemasKnown({ requests, format }: Runtime, functions: Functions): void {
  const old = requests.peers.find(
    (node) => requests.reaches(node) && !format.speaks(node, schemasProtocol),
  );
  if (old === undefined) return;
  for (const { name, shape } of definitionsIn(new Registry(functions)).values()) {
    if (!Object.values(shape).some(hasSchema)) continue;
    const way = "upgrade all nodes to 0.8.0 first";
    throw new Error(`the state of ${name} has a schema, which ${old} would ignore: ${way}`);
  }
}
