/**
 * A page of our own in a real browser: Chromium, headless, with an empty profile, on a page that
 * this process serves from loopback and that loads one script.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { chromium, type Page } from "playwright-core";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundleClient } from "./bundle-client.ts";
import { chromiumPath } from "./chromium-path.ts";

export interface OpenPage extends AsyncDisposable {
  readonly page: Page;
  /** What the page wrote to its console as an error, and what it threw without catching. */
  readonly complaints: readonly string[];
}

/**
 * No `unsafe-eval`: a client that makes code from strings must not need to. Connections go
 * anywhere: whom a page may call is the node's decision, and the tests ask for it.
 */
const policy = "default-src 'none'; script-src 'self'; img-src data:; connect-src *";
/** A name that is not loopback, for pages of strangers; the browser is told where it leads. */
export const strangerHost = "stranger.test";

const browserArgs = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  `--host-resolver-rules=MAP ${strangerHost} 127.0.0.1`,
];

/** Opens a page whose only script is `script`, an ES module file, from `host`. */
export async function openPage(script: string, host = "127.0.0.1"): Promise<OpenPage> {
  const server = await serve(script);
  const { port } = server.address() as AddressInfo;
  const open = await visitPage(`http://${host}:${port}/`);
  return {
    ...open,
    async [Symbol.asyncDispose]() {
      await open[Symbol.asyncDispose]();
      server.closeAllConnections();
      server.close();
    },
  };
}

/** The same for a module of this repository, bundled with the client for browsers. */
export async function openModule(file: string): Promise<OpenPage> {
  const outdir = mkdtempSync(path.join(tmpdir(), "latticework-page-"));
  const alias = { "latticework/client": path.join(repositoryRoot, "src/entry/client-browser.ts") };
  try {
    const { entryFile } = await bundleClient({
      entry: path.join(repositoryRoot, file),
      outdir,
      alias,
    });
    return await openPage(entryFile);
  } finally {
    rmSync(outdir, { recursive: true });
  }
}

/** Opens a page that somebody serves. */
export async function visitPage(url: string): Promise<OpenPage> {
  const executablePath = chromiumPath();
  if (executablePath === undefined) throw new Error("no Chromium: mark the test with requires()");
  const browser = await chromium.launch({ executablePath, headless: true, args: browserArgs });
  const page = await (await browser.newContext()).newPage();
  const complaints: string[] = [];
  page.on("pageerror", (error) => complaints.push(String(error)));
  page.on("console", (message) => {
    if (message.type() === "error") complaints.push(message.text());
  });
  await page.goto(url);
  return {
    page,
    complaints,
    async [Symbol.asyncDispose]() {
      await browser.close();
    },
  };
}

/** Reloads a page once the writes to IndexedDB that it has begun are done: no person is faster. */
export async function reloadStored(page: Page, url = page.url()): Promise<void> {
  if (page.url() === url) {
    await page.evaluate(`indexedDB.databases().then((all) => Promise.all(all.map(({ name }) => new Promise((done) => {
      indexedDB.open(name).onsuccess = ({ target: { result } }) => {
        result.transaction(result.objectStoreNames).objectStore(result.objectStoreNames[0]).count().onsuccess = () => done();
      };
    }))))`);
  }
  await page.goto(url);
}

/** The script, and the chunks beside it that it loads. */
function serve(script: string): Promise<Server> {
  const folder = path.dirname(script);
  const chunks = new Map(
    readdirSync(folder)
      .filter((name) => name.endsWith(".js"))
      .map((name) => [`/${name}`, readFileSync(path.join(folder, name))]),
  );
  chunks.set("/page.js", readFileSync(script));
  const server = createServer((request, response) => {
    if (request.url === "/") {
      response.setHeader("content-security-policy", policy);
      response.setHeader("content-type", "text/html; charset=utf-8");
      response.end(
        '<!doctype html><link rel="icon" href="data:,"><script type="module" src="/page.js"></script>',
      );
      return;
    }
    const chunk = chunks.get(request.url ?? "");
    response.statusCode = chunk === undefined ? 404 : 200;
    response.setHeader("content-type", "text/javascript; charset=utf-8");
    response.end(chunk);
  });
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen(0, "127.0.0.1", () => {
      resolve(server);
    });
  });
}
