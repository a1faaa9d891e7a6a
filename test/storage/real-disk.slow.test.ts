/** The log on real disks, also full and forbidden ones. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { nodeFolder } from "../../src/platform/node/node-folder.ts";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { requires } from "../support/requires.ts";
import { Registers } from "./registers.ts";

const platform = nodePlatform({ logLevel: "silent" });
const root = await mkdtemp(path.join(tmpdir(), "latticework-log-"));
after(async () => {
  platform.close();
  await rm(root, { recursive: true });
});

function open(folder: string): Registers {
  return new Registers(nodeFolder(folder), platform);
}

function poll(): Promise<void> {
  return new Promise((resolve) => {
    platform.timers.afterPoll(resolve);
  });
}

test("what a killed process was told to be synced is there", async () => {
  const folder = path.join(root, "killed");
  const program = `
    import { nodeFolder } from "./src/platform/node/node-folder.ts";
    import { nodePlatform } from "./src/platform/node/node-platform.ts";
    import { Registers } from "./test/storage/registers.ts";
    const registers = new Registers(nodeFolder(${JSON.stringify(folder)}), nodePlatform());
    const step = () => {
      for (let partition = 0; partition < 5 && !registers.log.isBehind; partition++) {
        registers.change(partition);
      }
      registers.writeImages();
      console.log(JSON.stringify([...registers.synced]));
      setImmediate(step);
    };
    registers.read().then(step);`;
  for (let life = 0; life < 2; life++) {
    const child = spawn(process.execPath, ["--import", "tsx", "-e", program], {
      cwd: new URL("../..", import.meta.url),
      stdio: ["ignore", "pipe", "inherit"],
    });
    let printed = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      printed += text;
      if (printed.length > 100_000) child.kill("SIGKILL");
    });
    await once(child, "close");
    const synced = JSON.parse(printed.split("\n").at(-2)!) as [number, number][];
    assert.equal(synced.length, 5);

    const registers = open(folder);
    const { type } = await registers.read();
    assert.ok(["whole", "torn"].includes(type), type);
    for (const [partition, value] of synced) assert.ok(registers.values.get(partition)! >= value);
    await registers.log.close();
  }
});

test(
  "a disk that is full is told; with room again the log goes on",
  requires("tmpfs"),
  async () => {
    const disk = path.join(root, "small");
    await mkdir(disk);
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=256k", "tmpfs", disk]);
    try {
      const registers = open(path.join(disk, "data"));
      await registers.read();
      await writeFile(path.join(disk, "other"), new Uint8Array(200_000));
      while (registers.failures.length === 0) {
        if (!registers.log.isBehind) registers.change(1);
        await poll();
      }
      assert.match(registers.failures[0]!, /small\/data: the disk is full. Make room there.$/);
      await rm(path.join(disk, "other"));
      await registers.log.restart();
      await registers.writeImages();
      while (registers.synced.get(1) !== registers.values.get(1)) await poll();
      await registers.log.close();
      const again = open(path.join(disk, "data"));
      await again.read();
      assert.deepEqual(again.values, registers.values);
      await again.log.close();
    } finally {
      execFileSync("umount", ["--lazy", disk]);
    }
  },
);

test("a folder that was removed is told, and what is in its place is left alone", async () => {
  const folder = path.join(root, "removed");
  const registers = open(folder);
  await registers.read();
  registers.change(1);
  while (registers.synced.size === 0) await poll();
  await rm(folder, { recursive: true });
  while (registers.failures.length === 0) {
    if (!registers.log.isBehind) registers.change(1);
    await poll();
  }
  await mkdir(folder);
  await assert.rejects(registers.log.restart(), { message: /removed: it is gone. Mount it again/ });
  assert.deepEqual(await readdir(folder), []);
  await registers.log.close();
});

test("a folder without permission is told at the start", requires("user"), async () => {
  const folder = path.join(root, "forbidden");
  await mkdir(folder);
  await chmod(folder, 0o500);
  await assert.rejects(open(folder).read(), {
    code: "failed_precondition",
    message: `the data folder ${folder}: no permission. Let the user that this process runs as read and write there.`,
  });
  await chmod(folder, 0o700);
});

test("a folder whose place a file has taken is told at the start", async () => {
  const file = path.join(root, "file");
  await writeFile(file, "");
  await assert.rejects(open(file).read(), {
    message: /there is a file in its place. Name a folder/,
  });
});
