/**
 * Conformance tests for real and virtual implementations of `Folder`, the file system interface.
 */
import assert from "node:assert/strict";
import type { Folder } from "../../platform/folder.ts";
import type { ConformanceCase } from "./conformance-case.ts";

export interface FolderSubject {
  /** Opens the folder under test, which starts empty. Each call acts like a separate process. */
  readonly open: () => Folder;
  /** Lets time pass until `promise` settles. */
  readonly wait: <T>(promise: Promise<T>) => Promise<T>;
  readonly end: () => Promise<void>;
}

interface FolderCase {
  readonly name: string;
  readonly run: (folder: Folder, subject: FolderSubject) => Promise<void>;
}

/** Returns the conformance cases for folders. Each runs on a fresh, locked folder. */
export function folderConformance(
  make: () => FolderSubject | Promise<FolderSubject>,
): readonly ConformanceCase[] {
  return [...fileCases, ...folderCases, ...holdCases].map(({ name, run }) => ({
    name,
    async run() {
      const subject = await make();
      try {
        const folder = subject.open();
        await subject.wait(folder.hold().then(() => run(folder, subject)));
        await subject.wait(folder.close());
      } finally {
        await subject.end();
      }
    },
  }));
}

const text = (value: string): Uint8Array => new TextEncoder().encode(value);

async function contentOf(
  folder: Folder,
  path: string,
  position = 0,
  length = 100,
): Promise<string> {
  const into = new Uint8Array(length);
  const count = await folder.read(path, position, into);
  return new TextDecoder().decode(into.subarray(0, count));
}

async function write(folder: Folder, path: string, ...pieces: string[]): Promise<void> {
  const file = await folder.create(path);
  await file.write(pieces.map(text));
  await file.sync();
  await file.close();
}

async function namesIn(folder: Folder, path: string): Promise<string[]> {
  return (await folder.list(path))
    .map(({ name }) => name)
    .filter((name) => !name.startsWith("lock"))
    .sort();
}

function contentNow(folder: Folder, path: string, position = 0): string {
  const into = new Uint8Array(100);
  return new TextDecoder().decode(into.subarray(0, folder.readSync(path, position, into)));
}

const fileCases: readonly FolderCase[] = [
  {
    name: "append creates a file or extends it, and returns its size",
    async run(folder) {
      assert.equal(await folder.append("a", text("one")), "one".length);
      assert.equal(await folder.append("a", text("two")), "onetwo".length);
      assert.equal(contentNow(folder, "a"), "onetwo");
    },
  },
  {
    name: "a synchronous read follows appends, renames and removals",
    async run(folder) {
      const file = await folder.create("a");
      await file.write([text("one")]);
      assert.equal(contentNow(folder, "a"), "one");
      await file.write([text("two")]);
      await file.close();
      assert.deepEqual([contentNow(folder, "a", 2), contentNow(folder, "a", 9)], ["etwo", ""]);
      await write(folder, "b", "other");
      await folder.rename("b", "a");
      assert.equal(contentNow(folder, "a"), "other");
      await folder.remove("a");
      assert.throws(() => contentNow(folder, "a"), { code: "ENOENT" });
    },
  },
  {
    name: "synchronous reads alternate between more files than stay open",
    async run(folder) {
      const names = Array.from({ length: 70 }, (_, index) => `file-${index}`);
      await Promise.all(names.map((name) => write(folder, name, name)));
      for (const name of [...names, ...names]) assert.equal(contentNow(folder, name), name);
    },
  },
  {
    name: "a file has what was written to it, piece by piece",
    async run(folder) {
      const file = await folder.create("a");
      await file.write([text("one "), text(""), text("two ")]);
      await file.sync();
      await file.write([text("three")]);
      await file.close();
      assert.equal(await contentOf(folder, "a"), "one two three");
    },
  },

  {
    name: "many pieces and large ones are written whole",
    async run(folder) {
      const pieces = Array.from({ length: 3_000 }, (_, index) => new Uint8Array(2_000).fill(index));
      const file = await folder.create("a");
      await file.write(pieces);
      await file.close();
      const into = new Uint8Array(3_000 * 2_000);
      assert.equal(await folder.read("a", 0, into), into.length);
      assert.ok(pieces.every((piece, index) => piece[0] === into[index * 2_000 + 1_999]));
    },
  },

  {
    name: "a file is read from any place, and up to its end",
    async run(folder) {
      await write(folder, "a", "0123456789");
      assert.equal(await contentOf(folder, "a", 3, 4), "3456");
      assert.equal(await contentOf(folder, "a", 8, 4), "89");
      assert.equal(await contentOf(folder, "a", 10, 4), "");
    },
  },

  {
    name: "no file is overwritten",
    async run(folder) {
      await write(folder, "a", "first");
      await assert.rejects(folder.create("a"), { code: "EEXIST" });
      assert.equal(await contentOf(folder, "a"), "first");
    },
  },

  {
    name: "a renamed file replaces another, also while it is written",
    async run(folder) {
      await write(folder, "b", "old");
      const file = await folder.create("a");
      await file.write([text("new")]);
      await folder.rename("a", "b");
      await file.write([text("er")]);
      await file.close();
      assert.equal(await contentOf(folder, "b"), "newer");
      assert.deepEqual(await namesIn(folder, ""), ["b"]);
    },
  },

  {
    name: "what is not there is ENOENT",
    async run(folder) {
      await assert.rejects(folder.read("a", 0, new Uint8Array(1)), { code: "ENOENT" });
      await assert.rejects(folder.syncFile("a"), { code: "ENOENT" });
      await assert.rejects(folder.remove("a"), { code: "ENOENT" });
      await assert.rejects(folder.rename("a", "b"), { code: "ENOENT" });
      await assert.rejects(folder.list("a"), { code: "ENOENT" });
      await assert.rejects(folder.create("a/b"), { code: "ENOENT" });
    },
  },
];

const folderCases: readonly FolderCase[] = [
  {
    name: "lists files with their lengths, and folders",
    async run(folder) {
      await write(folder, "a", "12345");
      await folder.makeFolder("b");
      await write(folder, "b/c", "123");
      const entries = (await folder.list("")).filter(({ name }) => !name.startsWith("lock"));
      assert.deepEqual(
        entries.sort((one, other) => one.name.localeCompare(other.name)),
        [
          { name: "a", isFolder: false, bytes: 5 },
          { name: "b", isFolder: true, bytes: 0 },
        ],
      );
      assert.deepEqual(await folder.list("b"), [{ name: "c", isFolder: false, bytes: 3 }]);
    },
  },

  {
    name: "a folder is renamed and removed with what is in it",
    async run(folder) {
      await folder.makeFolder("b");
      await write(folder, "b/c", "123");
      await folder.syncFile("b/c");
      await folder.syncFolder("b");
      await folder.rename("b", "d");
      await folder.syncFolder("");
      assert.equal(await contentOf(folder, "d/c"), "123");
      assert.deepEqual(await namesIn(folder, ""), ["d"]);
      await folder.remove("d");
      assert.deepEqual(await namesIn(folder, ""), []);
    },
  },

  {
    name: "says how much room there is",
    async run(folder) {
      assert.ok((await folder.freeBytes()) > 0);
    },
  },
];

const holdCases: readonly FolderCase[] = [
  {
    name: "nobody else can hold a folder until it is closed",
    async run(folder, { open }) {
      const other = open();
      await assert.rejects(other.hold(), { code: "EBUSY" });
      await assert.rejects(other.hold(), { code: "EBUSY" });
      await folder.close();
      await other.hold();
      await assert.rejects(folder.hold(), { code: "EBUSY" });
      await other.close();
      await other.close();
    },
  },

  {
    name: "of several that start at once, no two hold it",
    async run(folder, { open }) {
      await folder.close();
      const others = Array.from({ length: 5 }, open);
      const holds = await Promise.allSettled(others.map((other) => other.hold()));
      const refused = holds.filter((hold) => hold.status === "rejected");
      assert.ok(refused.length >= 4);
      for (const { reason } of refused) assert.equal((reason as { code: string }).code, "EBUSY");
      for (const other of others) await other.close();
    },
  },

  {
    name: "holding it again changes nothing",
    async run(folder, { open }) {
      await folder.hold();
      await assert.rejects(open().hold(), { code: "EBUSY" });
    },
  },
];
