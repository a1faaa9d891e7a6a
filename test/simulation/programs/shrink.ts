/** Makes a failing program smaller, by leaving out one part after another. */
import type { Block, Program } from "./program.ts";

/** Shrinking ends after this many runs. */
const triesMax = 300;

/** Returns the smallest program found that still `fails`. */
export async function shrink(
  program: Program,
  fails: (smaller: Program) => Promise<boolean>,
): Promise<Program> {
  let smallest = program;
  let [index, missCount] = [0, 0];
  for (let tries = 0; tries < triesMax; tries++) {
    const candidates = smallerPrograms(smallest);
    if (missCount >= candidates.length) break;
    index %= candidates.length;
    if (await fails(candidates[index]!)) [smallest, missCount] = [candidates[index]!, 0];
    else [index, missCount] = [index + 1, missCount + 1];
  }
  return smallest;
}

function smallerPrograms(program: Program): Program[] {
  const { jobs, faults } = program;
  return [
    ...faults.map((_, index) => ({ ...program, faults: faults.toSpliced(index, 1) })),
    ...jobs.map((_, index) => ({ ...program, jobs: jobs.toSpliced(index, 1) })),
    ...jobs.flatMap((job, index) =>
      smallerBlocks(job.steps).map((steps) => ({
        ...program,
        jobs: jobs.with(index, { ...job, steps }),
      })),
    ),
  ];
}

function smallerBlocks(block: Block): Block[] {
  return block.flatMap((step, index) => [
    block.toSpliced(index, 1),
    ...(step.type === "if" || step.type === "parallel" ? step.blocks : []).map((inner) =>
      block.toSpliced(index, 1, ...inner),
    ),
    ...step.blocks.flatMap((inner, place) =>
      smallerBlocks(inner).map((smaller) =>
        block.with(index, { ...step, blocks: step.blocks.with(place, smaller) }),
      ),
    ),
  ]);
}
