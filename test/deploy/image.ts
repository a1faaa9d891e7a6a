/**
 * What `examples/deploy/Dockerfile` makes, without Docker: its steps are done in a folder, and what it
 * starts runs there. Only the system around it is that of this machine.
 */
import { readFileSync } from "node:fs";
import path from "node:path";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { runProgram } from "../support/run-program.ts";

export interface Image {
  readonly folder: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly entrypoint: readonly string[];
  readonly healthCheck: readonly string[];
}

/** Of the system, which is another one here. */
const ofSystem = ["FROM", "WORKDIR", "USER", "EXPOSE", "VOLUME"];
/** Makes the data folder, for which each pod gets a volume here. */
const makesVolume = "install -d ";

/**
 * @param context a user's project
 * @param folder an empty one
 * @throws Error when a step fails, or is one that is not known here
 */
export async function buildImage(context: string, folder: string): Promise<Image> {
  const text = readFileSync(path.join(repositoryRoot, "examples/deploy/Dockerfile"), "utf8");
  const steps = [...text.matchAll(/^([A-Z]+) (.*)$/gm)].map(([, what = "", how = ""]) => ({
    what,
    how,
  }));
  for (const { what, how } of steps) {
    if (how.startsWith(makesVolume)) continue;
    if (what === "RUN") await runStep(how, folder);
    else if (what === "COPY") await runStep(`cp ${how.replace(/\.\/$/, folder)}`, context);
    else if (![...ofSystem, "ENV", "HEALTHCHECK", "ENTRYPOINT"].includes(what)) {
      throw new Error(`nobody knows here what ${what} does`);
    }
  }
  const last = (name: string): string => steps.findLast(({ what }) => what === name)?.how ?? "";
  return {
    folder,
    environment: Object.fromEntries(
      last("ENV")
        .split(" ")
        .map((pair) => pair.split("=") as [string, string]),
    ),
    entrypoint: JSON.parse(last("ENTRYPOINT")) as string[],
    healthCheck: last("HEALTHCHECK").replace(/^CMD /, "").split(" "),
  };
}

async function runStep(command: string, cwd: string): Promise<void> {
  const { code, output } = await runProgram("sh", ["-c", command], { cwd });
  if (code !== 0) throw new Error(`${command} ended with ${code}:\n${output}`);
}
