/** Logs that fail, and what is logged: neither may stop who logs, nor be lost without a word. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { IncomingMessage, request as httpRequest } from "node:http";
import { Socket } from "node:net";
import { describe, test } from "node:test";
import { promisify } from "node:util";
import { runInNewContext } from "node:vm";
import { pinoLogger } from "../../src/platform/node/pino-logger.ts";
import { readableLogger } from "../../src/platform/readable-logger.ts";
import type { Logger } from "../../src/platform/platform.ts";
import { readableFields, readableText } from "../../src/platform/readable-fields.ts";
import { silentLogger } from "../../src/platform/silent-logger.ts";
import { SteadyLogger } from "../../src/platform/steady-logger.ts";

interface Line {
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>> | undefined;
}

/** A logger whose disk can be full. */
function flakyLogger() {
  const disk = { isFull: false, lines: [] as Line[] };
  const write = (message: string, fields?: Line["fields"]): void => {
    if (disk.isFull) throw new Error("ENOSPC: no space left on device, write");
    disk.lines.push({ message, fields });
  };
  const methods = { debug: write, info: write, warn: write, error: write };
  const logger: Logger = { ...methods, level: "debug", child: () => logger };
  return { disk, logger: new SteadyLogger(logger) };
}

describe("a log that cannot be written", () => {
  test("loses lines, and tells how many once it can", () => {
    const { disk, logger } = flakyLogger();
    logger.info("first");
    disk.isFull = true;
    logger.warn("lost");
    logger.child({ node: "a" }).error("lost too", { why: "full" });
    assert.equal(logger.lostCount, 2);
    disk.isFull = false;
    logger.info("second");
    logger.info("third");
    assert.deepEqual(disk.lines, [
      { message: "first", fields: undefined },
      { message: "second", fields: undefined },
      { message: "log lines were lost: they could not be written", fields: { lines: 2 } },
      { message: "third", fields: undefined },
    ]);
    assert.equal(logger.lostCount, 2);
  });

  test("may be one that returns rejected promises, or has no children", async () => {
    const rejects = (): void => Promise.reject(new Error("the collector is away")) as never;
    const child = (): never => assert.fail("no children");
    const logger = new SteadyLogger({ ...silentLogger, info: rejects, child });
    const { info } = logger.child({ node: "a" }) as { readonly info: (message: string) => void };
    info("lost");
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(logger.lostCount, 1);
  });

  test("is a full device, and a process that logs there goes on", async (context) => {
    if (!existsSync("/dev/full")) {
      context.skip("there is no /dev/full");
      return;
    }
    const script = `
      import { nodePlatform } from "./src/platform/node/node-platform.ts";
      const { logger } = nodePlatform();
      for (let i = 0; i < 3; i++) logger.info("line", { i });
      console.log(logger.lostCount);`;
    const command = 'exec "$0" --import tsx -e "$1" 2>/dev/full';
    const run = await promisify(execFile)("sh", ["-c", command, process.execPath, script], {
      cwd: new URL("../..", import.meta.url),
    });
    assert.equal(run.stdout.trim(), "3");
  });
});

/** What a line with this error says of it. */
function logged(error: unknown): Readonly<Record<string, unknown>> {
  const lines: string[] = [];
  const logger = readableLogger(
    pinoLogger({ stream: { write: (line: string) => void lines.push(line) } }),
  );
  logger.error("failed", { error });
  assert.equal(lines.length, 1);
  return (JSON.parse(lines[0]!) as { readonly error: Readonly<Record<string, unknown>> }).error;
}

class Account {
  readonly #balance = 3;
  get balance(): number {
    return this.#balance;
  }
}

describe("an error in the log", () => {
  test("says why, whatever hangs on it", () => {
    const circle: Record<string, unknown> = { name: "circle" };
    circle["self"] = circle;
    const error = Object.assign(new Error("no such bucket", { cause: new Error("403") }), {
      code: "ENOBUCKET",
      body: Buffer.from("0123456789"),
      bytes: new Float64Array(2),
      url: new URL("https://user:secret-1@store.example/a?key=secret-2&page=2"),
      account: new Account(),
      when: new Date(0),
      tags: new Set(["a", 1n]),
      foreign: runInNewContext("[new Set([1]), {}, new ArrayBuffer(3)]") as unknown,
      retries: Number.NaN,
      circle,
    });
    Object.defineProperty(error, "broken", {
      enumerable: true,
      get: () => assert.fail("looked at"),
    });
    const shown = logged(error);
    assert.equal(shown["type"], "Error");
    assert.equal(shown["message"], "no such bucket");
    assert.match(String(shown["stack"]), /no such bucket\n +at /);
    assert.equal((shown["cause"] as Error).message, "403");
    assert.equal(shown["code"], "ENOBUCKET");
    assert.equal(shown["body"], "[10 bytes]");
    assert.equal(shown["bytes"], "[16 bytes]");
    assert.equal(shown["url"], "https://[redacted]@store.example/a?key=[redacted]&page=2");
    assert.equal(shown["account"], "[Account]");
    assert.equal(shown["when"], "1970-01-01T00:00:00.000Z");
    assert.deepEqual(shown["tags"], ["a", "1"]);
    assert.deepEqual(shown["foreign"], [[1], {}, "[3 bytes]"]);
    assert.equal(shown["retries"], "NaN");
    assert.deepEqual(shown["circle"], { name: "circle", self: "[circular]" });
    assert.equal(shown["broken"], "a value that throws when it is read");
  });

  test("does not show with which credentials something was asked", () => {
    const headers = {
      Authorization: "Bearer leak-1",
      "proxy-authorization": "Basic leak-2",
      "X-Api-Key": "leak-3",
      "set-cookie": ["leak-4"],
      accept: "text/plain",
    };
    const response = new IncomingMessage(new Socket());
    response.rawHeaders = ["Set-Cookie", "leak-5", "Server", "nginx"];
    // It has a socket that is never connected.
    const request = httpRequest({
      createConnection: () => new Socket(),
      headers: { authorization: "leak-6" },
    });
    const error = Object.assign(new Error("GET http://127.0.0.1/?access_token=leak-7 failed"), {
      config: { headers, auth: { username: "leak-8" }, data: "leak-9", timeout: 100 },
      response: { request, headers: new Headers({ cookie: "leak-10", age: "1" }), raw: response },
      head: "GET / HTTP/1.1\r\nCookie: leak-11\r\nAuthorization: leak-12\r\nHost: here\r\n",
      options: { clientSecret: "leak-13", password: "leak-14", headers: [["cookie", "leak-15"]] },
      body: '{"refresh_token": "leak-16", "page": 2}',
      reason: "the server did not like Bearer leak-17",
    });
    const shown = logged(new AggregateError([error], "all failed", { cause: error }));
    const text = JSON.stringify(shown);
    assert.doesNotMatch(text, /leak/);
    assert.match(text, /"accept":"text\/plain"/);
    assert.match(text, /"timeout":100/);
    assert.match(text, /"age":"1"/);
    assert.match(text, /Host: here/);
    assert.match(text, /\\"page\\": 2/);
  });

  test("has a bounded size", () => {
    const wide = Object.fromEntries(Array.from({ length: 100_000 }, (_, i) => [`k${i}`, i]));
    const broad = Array.from({ length: 200 }, () => Array.from({ length: 200 }, () => ({ wide })));
    let deep: object = { end: true };
    for (let level = 0; level < 100_000; level++) deep = { deep };
    const text = JSON.stringify(readableFields({ wide, broad, deep, long: "x".repeat(1e7) }));
    assert.ok(text.length < 200_000, `${text.length} characters`);
    assert.equal((readableFields({ list: Array(70).fill(1) })["list"] as unknown[]).length, 65);
  });

  test("keeps texts that only speak of tokens and passwords", () => {
    for (const text of [
      "Unexpected token : in JSON at position 3",
      "basic authentication failed for bearer of the key: wrong password",
      "cart/alice add: nothing took effect, try again",
    ]) {
      assert.equal(readableText(text), text);
    }
  });
});
