/** Subjects whose idle keys are weighed. Their nodes pack them in half a minute, not in ten. */
import { launchInspectable } from "../../scripts/cluster/launch-inspectable.ts";
import type { NodeOptions } from "../../src/entry/node.ts";
import type { Subject } from "../lib/subject.ts";
import { functionsWith } from "./functions.ts";
import { latticework } from "./latticework.ts";
import { functions as taskFunctions, sleeping } from "./tasks.ts";

export const counters: Subject = {
  serve: () => serve(functionsWith(1)),
  connect: (nodes) => latticework.connect(nodes),
};

export const sleepers: Subject = { ...sleeping, serve: () => serve(taskFunctions) };

async function serve(functions: NodeOptions["functions"]): Promise<string> {
  const node = await launchInspectable(
    { functions, listen: { port: 0 }, logger: "silent" },
    { ways: new Map(), packsEarly: true },
  );
  return node.identity.address;
}
