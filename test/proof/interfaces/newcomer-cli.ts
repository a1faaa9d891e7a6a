/**
 * `newcomer-cli`: somebody who has only the packed package and an empty folder types one command,
 * `latticework init`, and from then on pastes what the command line prints after "Next:". So he
 * starts three nodes, calls, watches, kills a node, calls again and asks the doctor.
 *
 * Control: the project loses its file of functions, so that the printed step cannot work.
 */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { Project } from "../../package/project.ts";
import { pickPorts } from "../../support/pick-ports.ts";
import { runNpm } from "../../support/run-command.ts";
import { Shell, type ShellCommand } from "../../support/shell.ts";
import { atMost, exactly, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { targets } from "../targets.ts";

/** What is printed after the mark, to the end of the line. */
const next = /Next: (.+)/;

async function run({ control, smoke, say }: ProofOptions): Promise<Verdict> {
  say("building and packing");
  const project = await Project.create({ anew: !smoke });
  const folder = mkdtempSync(path.join(tmpdir(), "latticework-newcomer-"));
  const [port = 0] = await pickPorts(1);
  const shell = new Shell(folder, {
    LATTICEWORK_PORT: String(port),
    npm_config_cache: await ownCache(folder),
    NO_COLOR: "1",
  });
  try {
    return await story(shell, project.packed.tarball, { control, smoke, say });
  } finally {
    await shell.close();
    project.remove();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** What npm has downloaded, but not what `npx` installs from a file of this run. */
async function ownCache(folder: string): Promise<string> {
  const shared = (await runNpm(["config", "get", "cache"], { cwd: folder })).trim();
  const own = path.join(folder, ".npm");
  mkdirSync(own);
  symlinkSync(path.join(shared, "_cacache"), path.join(own, "_cacache"));
  return own;
}

async function story(
  shell: Shell,
  tarball: string,
  { control, smoke, say }: Pick<ProofOptions, "control" | "smoke" | "say">,
): Promise<Verdict> {
  const pasted: ShellCommand[] = [];
  const paste = (line = "", where = ""): ShellCommand => {
    say(line);
    const command = shell.start(`${where}${line}`);
    pasted.push(command);
    return command;
  };
  const startedAt = performance.now();
  const init = paste(`npx --yes --package=${tarball} latticework init hello`);
  const [, startDev = ""] = await init.said(next);
  if (control) await shell.start("rm hello/functions.ts").ended;
  const dev = paste(startDev);
  const begun = await Promise.race([dev.said(next), dev.ended]);
  if (typeof begun !== "object") return failed(dev);

  // The other commands are pasted in a second terminal, in the project's folder.
  const inProject = "cd hello && ";
  const call = paste(begun[1], inProject);
  const [, startWatch] = await call.said(next);
  const firstCallMs = performance.now() - startedAt;
  const watch = paste(startWatch, inProject);
  await watch.said(/\{"items":\{"tea":1\}\}/);

  // The first one, which the printed commands name.
  const [, pid = ""] = await dev.said(/pid (\d+)\n/);
  say(`kill -9 ${pid}`);
  process.kill(Number(pid), "SIGKILL");
  const again = paste(call.line.slice(inProject.length), inProject);
  await again.said(next);
  await watch.said(/\{"items":\{"tea":2\}\}/);
  await dev.said(/is back/);
  const doctor = paste(`npx latticework doctor --node 127.0.0.1:${portOf(dev)}`, inProject);
  const [, look] = await doctor.said(next);
  const last = paste(look, inProject);
  const ends = [init, call, again, doctor, last].map((command) => command.ended);
  const codes = await Promise.all(ends);
  for (const running of [watch, dev]) running.signal("SIGINT");
  await Promise.all([watch.ended, dev.ended]);
  return {
    figures: [
      exactly("exit codes of the commands that end", codes.join(" "), "0 0 0 0 0"),
      exactly("teas after two calls and a killed node", lastLineOf(watch), '{"items":{"tea":2}}'),
      ...(smoke
        ? []
        : [
            atMost(
              "the first call after the first command",
              firstCallMs,
              targets.newcomerCli.firstCallMsMax,
              "ms",
            ),
          ]),
    ],
    counts: {
      "commands typed or pasted": pasted.length,
      "ms until the first call": Math.round(firstCallMs),
    },
    records: [],
  };
}

function failed(command: ShellCommand): Verdict {
  const [reason = ""] = command.output.split("\n").filter((line) => line !== "");
  return {
    figures: [exactly("the printed step works as pasted", reason, "it does")],
    counts: {},
    records: [],
  };
}

function portOf(dev: ShellCommand): string {
  return /ws:\/\/127\.0\.0\.1:(\d+)/.exec(dev.output)?.[1] ?? "";
}

function lastLineOf({ output }: ShellCommand): string {
  return output.trimEnd().split("\n").at(-1) ?? "";
}

export const proof: Proof = { control: "the project has no functions.ts", run };
