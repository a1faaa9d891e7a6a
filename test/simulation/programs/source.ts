/** Writes the handlers of a program as JavaScript. The text that is printed is also the text that runs. */
import { stepsIn, type Add, type Block, type Job, type Program, type Step } from "./program.ts";

/** An expression: an object that has the body of each handler under its tag. `run` is a `Run`. */
export function sourceOf({ jobs }: Program): string {
  return ["({", ...indented(jobs.flatMap(handlersOf)), "})"].join("\n");
}

function handlersOf({ name, caller, key, startAt, refuses, opensAt, steps }: Job): string[] {
  const handler = (tag: string, block: Block, isRoot: boolean): string[] => {
    let lines = linesOf(block);
    if (stepsIn(block).some((step) => step.type === "if")) lines.unshift("let last = 0;");
    else
      lines = lines
        .map((line) => line.replace("last = ", ""))
        .filter((line) => !/^ *\d;$/.test(line));
    if (isRoot && opensAt !== undefined) {
      const early = refuses
        ? 'ctx.fail("failed_precondition", "early")'
        : 'throw new Error("early")';
      lines = [
        `const isOpen = ctx.now() >= run.startAt + ${opensAt};`,
        ...lines,
        `if (!isOpen) ${early};`,
      ];
    }
    if (
      refuses &&
      stepsIn(block).some(
        (step) => step.type === "add" && step.opensAt !== undefined && step.how !== "poll",
      )
    ) {
      const refusal = 'if (error.code === "failed_precondition") ctx.fail(error.code, "refused");';
      lines = tryCatch(lines, [refusal, "throw error;"]);
    }
    return [`async "${tag}"(ctx, run) {`, ...indented(lines), "},"];
  };
  return [
    `// ${name}: ${caller} on ${key} at ${startAt} ms`,
    ...handler(name, steps, true),
    ...stepsIn(steps).flatMap((step) =>
      step.type === "call" || step.type === "start"
        ? handler(step.tag, step.blocks[0]!, false)
        : [],
    ),
  ];
}

function linesOf(block: Block): string[] {
  return block.flatMap(linesOfStep);
}

function linesOfStep(step: Step): string[] {
  const [first = [], second = []] = step.blocks;
  switch (step.type) {
    case "add":
      return linesOfAdd(step);
    case "sleep":
      return [`await ctx.sleep(${step.ms});`];
    case "call":
      return [
        `await run.call("${step.key}", ${objectOf({ tag: `"${step.tag}"`, value: step.value })});`,
      ];
    case "parallel": {
      // Afterwards, `last` says which branch has ended last.
      const branches = step.blocks.flatMap((block, index) => [
        "(async () => {",
        ...indented([...linesOf(block), `last = ${index};`]),
        "})(),",
      ]);
      return ["await Promise.all([", ...indented(branches), "]);"];
    }
    case "if":
      return [
        `if (${step.test}) {`,
        ...indented(linesOf(first)),
        "} else {",
        ...indented(linesOf(second)),
        "}",
      ];
    case "try": {
      const undos = first
        .toReversed()
        .flatMap((one) =>
          one.type === "add"
            ? [`if (run.has("${one.tag}")) await run.undo("${one.key}", "${one.tag}");`]
            : [],
        );
      const rethrow = step.goesOn
        ? 'if (error.code !== "failed_precondition") throw error;'
        : "throw error;";
      return tryCatch(linesOf([...first, ...second]), [...undos, rethrow]);
    }
    case "start": {
      const start = `const id = run.${step.how === "task" ? "start" : "schedule"}("${step.tag}");`;
      return ["{", ...indented([start, ...linesOf(second)]), "}"];
    }
  }
}

function linesOfAdd({ tag, key, how, value, holdMs, opensAt }: Add): string[] {
  const input = `"${key}", ${objectOf({ tag: `"${tag}"`, value, holdMs, opensAt })}`;
  switch (how) {
    case "once":
      return [`last = await run.add(${input});`];
    case "poll":
      return [
        `while (!(await run.take(${input}))) await ctx.sleep(${opensAt! > 6_000 ? 1_000 : 200});`,
      ];
    case "optional":
      return tryCatch([`await run.add(${input}, { timeoutMs: 40 });`], [`run.mayHave("${tag}");`]);
    case "retry": {
      const giveUp = "if (!error.retryable || error.indeterminate || attempt === 5) throw error;";
      const attempt = tryCatch(
        [`last = await run.add(${input});`, "break;"],
        [giveUp, "await ctx.sleep(50);"],
      );
      return ["for (let attempt = 1; ; attempt++) {", ...indented(attempt), "}"];
    }
  }
}

function objectOf(fields: Record<string, string | number | undefined>): string {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return `{ ${given.map(([name, value]) => `${name}: ${String(value)}`).join(", ")} }`;
}

function tryCatch(body: readonly string[], handler: readonly string[]): string[] {
  return ["try {", ...indented(body), "} catch (error) {", ...indented(handler), "}"];
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
