/**
 * Warns that a key's state is shown as stored, because its `migrate` fails. A watch does not tell
 * that, so this asks for the state over HTTP, which needs the same grant.
 */
import { migrationHeader, unmigratedText } from "../../views/left-out-text.ts";
import { entrancesOf } from "../addresses.ts";
import { fetchFromNode } from "../credentials.ts";
import { targetOf } from "../target.ts";
import type { Terminal } from "../terminal.ts";
import type { Invocation } from "../verb.ts";

const timeoutMs = 5_000;

/** Checks the key that the command names, and returns whether it has warned. */
export async function warnIfUnmigrated(
  invocation: Invocation,
  terminal: Terminal,
): Promise<boolean> {
  const { functionName, key } = targetOf(invocation.words[0]);
  const path = ["fn", functionName, key].map(encodeURIComponent).join("/");
  const done = new AbortController();
  const timer = setTimeout(() => done.abort(), timeoutMs);
  const asked = entrancesOf(invocation).addresses.map(async (address) => {
    const { ok, headers } = await fetchFromNode(address, path, { signal: done.signal });
    if (!ok) throw new Error("the node does not show the state");
    return headers.has(migrationHeader);
  });
  const hasFailed = await Promise.any(asked).catch(() => false);
  clearTimeout(timer);
  done.abort();
  if (hasFailed)
    terminal.caveat({ migration: "failed" }, `migrate fails for this key: ${unmigratedText}`);
  return hasFailed;
}
