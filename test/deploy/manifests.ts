/** `examples/deploy/kubernetes.yaml` as data, and what Kubernetes would say of it. */
import { readFileSync } from "node:fs";
import path from "node:path";
import type { IStatefulSet } from "kubernetes-models/apps/v1/StatefulSet";
import ts from "typescript";
import { parseAllDocuments } from "yaml";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
}

export const manifests: readonly Manifest[] = parseAllDocuments(
  readFileSync(path.join(repositoryRoot, "examples/deploy/kubernetes.yaml"), "utf8"),
).map((document) => document.toJS() as Manifest);

export const statefulSet = manifests.find(({ kind }) => kind === "StatefulSet") as IStatefulSet;
export const podSpec = statefulSet.spec!.template.spec!;
export const container = podSpec.containers[0]!;

/**
 * Fields that there are not, or that are wrong. The published schemas let unknown fields pass, so the
 * types that are made of them judge the manifests, written as code.
 */
export function complaintsOf(all: readonly Manifest[]): readonly string[] {
  const code = all.map(
    ({ apiVersion, kind }, index) =>
      `export const manifest${index}: import("kubernetes-models/${apiVersion}/${kind}").I${kind} = ` +
      `${JSON.stringify(all[index], undefined, 2)};\n`,
  );
  const file = path.join(repositoryRoot, "manifests-as-code.ts");
  const options: ts.CompilerOptions = {
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ES2023,
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    types: [],
  };
  const host = ts.createCompilerHost(options);
  const read = host.getSourceFile.bind(host);
  host.getSourceFile = (name, target) =>
    name === file ? ts.createSourceFile(name, code.join(""), target) : read(name, target);
  const program = ts.createProgram([file], options, host);
  return ts
    .getPreEmitDiagnostics(program)
    .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n"));
}
