/**
 * The web server of the examples that have a page. It bundles `page.ts` as your build tool would, and lets a
 * node answer below `/lattice`. `PORT` names another port than 8080.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type { HttpServer } from "latticework/node";

const types: Record<string, string> = {
  ".js": "text/javascript",
  ".css": "text/css",
  ".json": "application/json",
};

/**
 * @param node or the addresses of nodes in other processes, which the page gets as `/nodes.json`
 * @param sources of the example at `main`, besides `index.html`
 */
export async function servePage(
  node: { attach(server: HttpServer): void } | readonly string[],
  main: string,
  sources = ["page.ts"],
): Promise<void> {
  const folder = path.dirname(fileURLToPath(main));
  const { outputFiles } = await build({
    absWorkingDir: folder,
    entryPoints: [...sources, "../style.css"],
    entryNames: "[name]",

    bundle: true,
    splitting: true,
    format: "esm",
    outdir: "out",
    write: false,
    tsconfigRaw: {},
  });
  const files = new Map(outputFiles.map((file) => [`/${path.basename(file.path)}`, file.text]));
  files.set("/", readFileSync(path.join(folder, "index.html"), "utf8"));
  files.set("/files.json", JSON.stringify([...files.keys()]));
  const server = createServer(({ url = "/" }, response) => {
    const type = types[path.extname(url)] ?? "text/html";
    response.writeHead(files.has(url) ? 200 : 404, { "content-type": `${type}; charset=utf-8` });
    response.end(files.get(url));
  });
  if ("attach" in node) node.attach(server);
  else files.set("/nodes.json", JSON.stringify(node));
  await once(server.listen(Number(process.env["PORT"] ?? 8080), "127.0.0.1"), "listening");
  console.log(`Open http://127.0.0.1:${(server.address() as AddressInfo).port}/ (Ctrl-C stops it)`);
}
