/** The client's side of `holderOf`. Any node answers it. */
import { searchOptionsOf } from "../definition/calling/call-options.ts";
import type { HandleCallee } from "../definition/calling/handle.ts";
import type { HolderOptions } from "../definition/unique.ts";
import { holderOperation } from "../model/readings.ts";

export async function holderOf(
  { call }: Pick<HandleCallee, "call">,
  functionName: string,
  ...[name, value, given = {}]: [string, unknown, HolderOptions?]
): Promise<string | undefined> {
  // The node refuses a prefix that is `undefined`.
  const { prefix } = { prefix: "", ...given };
  const options = searchOptionsOf(given);
  const input = { name, value, prefix };
  const key = await call({ functionName, key: "*", operation: holderOperation, input, options });
  return (key as string | null) ?? undefined;
}
