/** Writes the handlers of a program as JavaScript. The text that is printed is also the text that runs. */
import { stepsIn, type Block, type Call, type Job, type Program, type Step } from "./program.ts";

/**
 * A function that takes stand-ins for `Date` and `Math`, and returns the body of each handler under
 * its tag. `run` is a `Run`.
 */
export function sourceOf({ jobs }: Program): string {
  return ["(Date, Math) => ({", ...indented(jobs.flatMap(handlersOf)), "})"].join("\n");
}

function handlersOf({ name, caller, key, startAt, steps }: Job): string[] {
  const handler = (tag: string, block: Block): string[] => [
    `async "${tag}"(ctx, run) {`,
    ...linesOf(block),
    "},",
  ];
  return [
    `// ${name}: ${caller} on ${key} at ${startAt} ms`,
    ...handler(name, steps),
    ...stepsIn(steps).flatMap((step) =>
      step.type === "call" || step.type === "start" ? handler(step.tag, step.blocks[0]!) : [],
    ),
  ];
}

/** The lines of a block, indented. */
function linesOf(block: Block): string[] {
  return indented(block.flatMap(linesOfStep));
}

function linesOfStep(step: Step): string[] {
  const [first = [], second = []] = step.blocks;
  switch (step.type) {
    case "add":
    case "call":
      return [`await run.${step.type}(${argumentsOf(step)});`];
    case "book":
      return [`await run.book("${step.key}", "${step.tag}", "${step.how}");`];
    case "poll": {
      const ask = `run.${step.by === "query" ? "count" : "peek"}("${step.key}")`;
      return [`while ((await ${ask}) === 0) await ctx.sleep(200); // until ${step.opensAt} ms`];
    }
    case "fail": {
      const fail = step.how === "bug" ? 'throw new Error("a bug");' : "run.refuse();";
      if (step.opensAt === undefined) return [fail];
      return [`if (${step.clock} < run.startAt + ${step.opensAt}) ${fail}`];
    }
    case "sleep":
      return [`await ctx.sleep(${step.ms});`];
    case "parallel": {
      const branches = step.blocks.flatMap((block) => ["async () => {", ...linesOf(block), "},"]);
      return ["await run.all([", ...indented(branches), "]);"];
    }
    case "if":
      return [`if (${step.test}) {`, ...linesOf(first), "} else {", ...linesOf(second), "}"];
    case "try":
      return ["try {", ...linesOf(first), "} catch {", ...linesOf(second), "}"];
    case "start": {
      if (step.how === "send") return [`run.send("${step.key}", "${step.tag}");`];
      const start = `const id = run.${step.how === "task" ? "start" : "schedule"}("${step.tag}");`;
      return ["{", ...indented([start]), ...linesOf(second), "}"];
    }
  }
}

function argumentsOf(call: Call & { readonly holdMs?: number | undefined }): string {
  const { key, tag, value, holdMs, limit } = call;
  const input = Object.entries({ tag: `"${tag}"`, value, holdMs }).flatMap(([name, given]) =>
    given === undefined ? [] : [`${name}: ${given}`],
  );
  return `"${key}", { ${input.join(", ")} }${limit ? `, { ${limit.by}: ${limit.ms} }` : ""}`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
