import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { RecordedFolder } from "../../scripts/cluster/faults/recorded-folder.ts";
import { nodeFolder } from "../../src/platform/node/node-folder.ts";
import { VirtualDisk } from "../../src/platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../../src/platform/virtual/virtual-folder.ts";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { folderConformance, type FolderSubject } from "../../src/testing/conformance/folder.ts";
import { conform } from "../support/conform.ts";

async function realFolder(): Promise<FolderSubject> {
  const root = await mkdtemp(path.join(tmpdir(), "latticework-folder-"));
  return {
    // Longer than the address of a socket may be.
    open: () => nodeFolder(path.join(root, "new", "folder".padEnd(150, "-"))),
    wait: (promise) => promise,
    end: () => rm(root, { recursive: true }),
  };
}

conform("folder: node", folderConformance(realFolder));

conform(
  "folder: node, where there are no commands",
  folderConformance(async () => {
    const { PATH } = process.env;
    const subject = await realFolder();
    process.env["PATH"] = "";
    const end = async (): Promise<void> => {
      process.env["PATH"] = PATH;
      await subject.end();
    };
    return { ...subject, end };
  }),
);

conform(
  "folder: recorded",
  folderConformance(async () => {
    const root = await mkdtemp(path.join(tmpdir(), "latticework-folder-"));
    const record = path.join(root, "record");
    return {
      open: () => new RecordedFolder(nodeFolder(path.join(root, "data")), { record }),
      wait: (promise) => promise,
      end: () => rm(root, { recursive: true }),
    };
  }),
);

conform(
  "folder: virtual",
  folderConformance(() => {
    const time = new VirtualTime({ seed: 7 });
    const disk = new VirtualDisk(time.random);
    return {
      open: () => new VirtualFolder(disk, time.node("a")),
      wait: (promise) => time.settled(promise),
      end: () => Promise.resolve(),
    };
  }),
);
