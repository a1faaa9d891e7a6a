/** The build's rewriting of bundled modules. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { inFunctionScope } from "../../scripts/function-scope.mjs";

const chunk = `import {
  one,
  two as two2
} from "./other.mjs";
import "./other.mjs";
import * as os from "node:os";
var text = 'import { x } from "./none.mjs"; export { x };';
import path, { join as join2 } from "node:path";
function lineOfCall() {
  return Number(/:(\\d+):\\d+\\)$/m.exec(new Error().stack)[1]);
}
var all = [one, two2, os.EOL, path.sep, join2("a")];
export {
  text,
  lineOfCall,
  all as values,
  two2 as two
};
//# sourceMappingURL=chunk.mjs.map
`;

test("a module exports the same from within a function, and its code keeps its lines", async () => {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), "function-scope-"));
  const load = async (name: string, code: string) => {
    writeFileSync(path.join(folder.path, name), code);
    const { href } = pathToFileURL(path.join(folder.path, name));
    const { lineOfCall, ...rest } = (await import(href)) as { lineOfCall?: () => number };
    return { line: lineOfCall?.(), ...rest };
  };
  await load("other.mjs", "export const one = 1, two = 2;");
  const rewritten = inFunctionScope(chunk);
  assert.match(rewritten, /^const .* = \(function \(one, two2\) \{/);
  assert.deepEqual(await load("rewritten.mjs", rewritten), await load("plain.mjs", chunk));
});
