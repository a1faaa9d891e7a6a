/**
 * Keeps other processes off a folder. Only the kernel knows at once and for sure whether a process
 * lives: process ids mean nothing in another container, and a file that says "in use" outlives a
 * crash. So this is always a lock of the kernel, which ends with its process:
 *
 * - macOS and Windows can lock a file as they open it.
 * - Linux has `flock`, for which Node.js has no call. The command of that name, part of Debian and of
 *   Alpine, locks a file that it inherits, and what it inherits stays locked until this process has
 *   closed it too. That works between containers, and on network volumes between machines.
 * - Images without any commands are left with a socket in the folder, which refuses to be connected
 *   to when its process is gone. That works between the containers of one machine.
 */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import fs, { constants } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import path from "node:path";
import { promisify } from "node:util";

export interface FolderHold {
  /** Whether what it holds is still what has that path. */
  isGood(): Promise<boolean>;
  end(): Promise<void>;
}

/** Plain descriptors: a `FileHandle` that nobody refers to is closed, and the lock would end. */
const open = promisify(fs.open);
const close = promisify(fs.close);
const fstat = promisify(fs.fstat);

const fileName = "lock";
const socketStart = "lock-";
/** What file systems say that have none, such as shared folders of a virtual machine. */
const noSockets: ReadonlySet<string> = new Set(["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS"]);
/** The flag that locks a file when it is opened: Node.js passes it on, but does not name it. */
const lockFlags: Readonly<Partial<Record<NodeJS.Platform, number>>> = {
  darwin: 0x20 | constants.O_NONBLOCK,
  win32: 0x1000_0000,
};

/** Rejects with `EBUSY` if another holds it. */
export async function holdFolder(folder: string): Promise<FolderHold> {
  const file = path.join(folder, fileName);
  const flags = lockFlags[process.platform];
  if (flags !== undefined) return holdOf(await openLocked(file, flags), file);
  const descriptor = await open(file, "a");
  const answer = await lock(descriptor);
  if (answer === "locked") return holdOf(descriptor, file);
  await close(descriptor);
  if (answer === "busy") throw busy();
  return holdBySocket(folder);
}

async function openLocked(file: string, flags: number): Promise<number> {
  try {
    return await open(file, constants.O_RDWR | constants.O_CREAT | flags);
  } catch (error) {
    throw codeOf(error) === "EAGAIN" ? busy() : error;
  }
}

function lock(descriptor: number): Promise<"locked" | "busy" | "unable"> {
  return new Promise((resolve) => {
    const command = spawn("flock", ["-n", "3"], {
      stdio: ["ignore", "ignore", "pipe", descriptor],
    });
    let complaint = "";
    command.stderr?.on("data", (text) => (complaint += String(text)));
    command.on("error", () => {
      resolve("unable");
    });
    command.on("close", (status) => {
      if (status === 0) resolve("locked");
      else resolve(status === 1 && complaint === "" ? "busy" : "unable");
    });
  });
}

function holdOf(descriptor: number, file: string): FolderHold {
  return {
    async isGood() {
      const [held, named] = await Promise.all([
        fstat(descriptor),
        stat(file).catch(() => undefined),
      ]);
      // On Windows the two calls may name one volume differently.
      return held.ino === named?.ino && (process.platform === "win32" || held.dev === named.dev);
    },
    end: () => close(descriptor),
  };
}

/**
 * Each process listens at a socket of its own before it looks for others. So of two that start at the
 * same time, at least one sees the other.
 */
async function holdBySocket(folder: string): Promise<FolderHold> {
  const descriptor = await open(folder, "r");
  // The address of a socket is short, and a path may be long.
  const short = `/proc/self/fd/${descriptor}`;
  const own = socketStart + randomUUID();
  const server = createServer((socket) => socket.destroy());
  const end = async (): Promise<void> => {
    server.close();
    await close(descriptor);
  };
  try {
    await listen(server, `${short}/${own}`);
    for (const name of await readdir(folder)) {
      if (!name.startsWith(socketStart) || name === own) continue;
      if (await answers(`${short}/${name}`)) throw busy();
      await rm(path.join(folder, name), { force: true });
    }
  } catch (error) {
    await end();
    // Neither commands nor sockets: nothing can tell, and that is no reason not to start.
    if (!noSockets.has(codeOf(error))) throw error;
  }
  return { isGood: async () => (await readdir(folder)).includes(own), end };
}

function listen(server: Server, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.on("error", reject);
    server.listen(address, resolve).unref();
  });
}

function answers(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(address, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", (error) => {
      // Any other error is that of a process that has no time to answer.
      resolve(!["ECONNREFUSED", "ENOENT"].includes(codeOf(error)));
    });
  });
}

function busy(): Error {
  return Object.assign(new Error("another process holds the folder"), { code: "EBUSY" });
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? "";
}
