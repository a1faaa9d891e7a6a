/**
 * Type-checks the files that mutants change. One that names what is gone would only throw, instead of
 * making its mistake. The rest of the source is parsed once for all of them.
 */
import path from "node:path";
import ts from "typescript";
import { repositoryRoot } from "../../../scripts/checks/source-files.ts";
import { mutatedFiles, type Mutant } from "./apply-mutant.ts";

export class MutantCompiler {
  readonly #options = optionsOfSource();
  readonly #host = ts.createCompilerHost(this.#options);
  readonly #parsed = new Map<string, ts.SourceFile | undefined>();

  /**
   * What the compiler says about it; "" for nothing.
   * @throws Error when it does not apply
   */
  complaint(mutant: Mutant): string {
    const texts = new Map(
      [...mutatedFiles(mutant)].map(([file, text]) => [path.join(repositoryRoot, file), text]),
    );
    const program = ts.createProgram([...texts.keys()], this.#options, {
      ...this.#host,
      getSourceFile: (file, language) => {
        const text = texts.get(path.resolve(file));
        if (text !== undefined) return ts.createSourceFile(file, text, language);
        if (!this.#parsed.has(file))
          this.#parsed.set(file, this.#host.getSourceFile(file, language));
        return this.#parsed.get(file);
      },
    });
    const found = [...texts.keys()]
      .map((file) => program.getSourceFile(file))
      .flatMap((source) => [
        ...program.getSyntacticDiagnostics(source),
        ...program.getSemanticDiagnostics(source),
      ]);
    return ts.formatDiagnostics(found, this.#host);
  }
}

function optionsOfSource(): ts.CompilerOptions {
  const folder = path.join(repositoryRoot, "src");
  const file = path.join(folder, "tsconfig.json");
  const config: unknown = ts.readConfigFile(file, (name) => ts.sys.readFile(name)).config;
  // A mistake may leave something unused.
  const lenient = { noUnusedLocals: false, noUnusedParameters: false };
  return ts.parseJsonConfigFileContent(config, ts.sys, folder, lenient, file).options;
}
