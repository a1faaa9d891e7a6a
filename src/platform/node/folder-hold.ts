/**
 * Locks a folder against other processes. Only the kernel knows reliably whether a process is
 * alive: process ids mean nothing in another container, and a marker file outlives a crash. So the
 * lock is always a kernel resource, which ends with its process:
 *
 * - macOS and Windows can lock a file as they open it.
 * - Linux has `flock`, which Node.js does not expose. The `flock` command, part of Debian and
 *   Alpine, locks an inherited descriptor, which stays locked until this process closes it too.
 *   This works between containers, and between machines on network volumes.
 * - Images without that command use a Unix socket in the folder, which refuses connections once its
 *   process is gone. This works between the containers of one machine.
 */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import fs, { constants } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import path from "node:path";
import { promisify } from "node:util";
import { fileModes } from "./file-modes.ts";

export interface FolderHold {
  /** Whether the locked folder is still at its path, rather than removed or replaced. */
  isGood(): Promise<boolean>;
  end(): Promise<void>;
}

/**
 * Opens a file as a numeric descriptor. A `FileHandle` is avoided because garbage collection would
 * close it, which releases the file's lock.
 */
const open = promisify(fs.open);
const close = promisify(fs.close);
const fstat = promisify(fs.fstat);

const fileName = "lock";
const socketStart = "lock-";
/** The error codes of file systems without Unix sockets, such as a VM's shared folders. */
const noSockets: ReadonlySet<string> = new Set(["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS"]);
/** The `open` flags that lock a file, by platform. Node.js has no constants for them. */
const lockFlags: Readonly<Partial<Record<NodeJS.Platform, number>>> = {
  darwin: 0x20 | constants.O_NONBLOCK,
  win32: 0x1000_0000,
};

/** Locks a folder. Rejects with `EBUSY` if it is already locked. */
export async function holdFolder(folder: string): Promise<FolderHold> {
  const file = path.join(folder, fileName);
  const flags = lockFlags[process.platform];
  if (flags !== undefined) return holdOf(await openLocked(file, flags), file);
  const descriptor = await open(file, "a", fileModes.file);
  const answer = await lock(descriptor);
  if (answer === "locked") return holdOf(descriptor, file);
  await close(descriptor);
  if (answer === "busy") throw busy();
  return holdBySocket(folder);
}

async function openLocked(file: string, flags: number): Promise<number> {
  try {
    return await open(file, constants.O_RDWR | constants.O_CREAT | flags, fileModes.file);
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
      // On Windows, `fstat` and `stat` may report different device ids for one volume.
      return held.ino === named?.ino && (process.platform === "win32" || held.dev === named.dev);
    },
    end: () => close(descriptor),
  };
}

/**
 * Locks a folder with a Unix socket. Each process listens on its own socket before it looks for
 * others, so if two start together, at least one sees the other.
 */
async function holdBySocket(folder: string): Promise<FolderHold> {
  const descriptor = await open(folder, "r");
  // The folder's real path may be too long for a socket address.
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
    // With neither `flock` nor sockets, locking is impossible. The node starts without a lock.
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
      // Any other error means that the process is alive but too busy to accept.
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
