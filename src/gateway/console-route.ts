/**
 * Serves `/console`: the page, its script and its stylesheet. They reveal nothing about the
 * cluster, so they need no authentication. The page's own requests are checked like any others.
 */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { LatticeError } from "../model/error.ts";
import { isGranted } from "../model/principal.ts";
import type { Access } from "../runtime/clients/access.ts";
import type { HttpAnswer, HttpRequest } from "../transport/http.ts";
import type { Visitor } from "../views/views.ts";
import { principalOf } from "./authorization.ts";
import { checkMethod, type RoutedRequest } from "./router.ts";
import { ownFolder } from "../platform/own-folder.ts";

// The console's script. Its name is unlikely to match a file of an application that bundles this
// package.
const script = "latticework-console.js";
const style = "latticework-console.css";

/**
 * The console's HTML. Its URLs are relative, because an application may mount the node at any path.
 */
const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Latticework</title>
<link rel="icon" href="data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'><path d='M1 6l9 9M6 1l9 9M1 10l9-9M6 15l9-9' stroke='royalblue' stroke-width='2'/></svg>">
<link rel="stylesheet" href="console/${style}">
<script type="module" src="console/${script}"></script>
<body><noscript>The console needs JavaScript.</noscript></body>
</html>
`;

const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

export class ConsoleRoute {
  /** The console's files, plain and gzipped, each cached on its first request. */
  readonly #files = new Map<string, { readonly plain: Uint8Array; readonly packed: Uint8Array }>();

  /**
   * Answers a request under `/console`.
   * @throws LatticeError `not_found`; `failed_precondition` if the console's files are missing
   */
  async answer(request: RoutedRequest, access: Access): Promise<HttpAnswer> {
    checkMethod(request, "GET");
    const { path, http } = request;
    if (path.length === 0) {
      builtFile(script);
      return answerOf("text/html", page);
    }
    switch (path.join("/")) {
      case "":
        return { status: 302, headers: { location: "../console" }, body: "" };
      case script:
        return this.#file(http, script, "text/javascript");
      case style:
        return this.#file(http, style, "text/css");
      case "visitor":
        return answerOf("application/json", JSON.stringify(await visitorOf(access, http)));
      default:
        throw new LatticeError(
          "not_found",
          "there is no such file; the console's pages have addresses such as /console#ring",
        );
    }
  }

  async #file({ headers }: HttpRequest, name: string, type: string): Promise<HttpAnswer> {
    let file = this.#files.get(name);
    if (file === undefined) {
      const plain = await readFile(builtFile(name));
      file = { plain, packed: await promisify(gzip)(plain) };
      this.#files.set(name, file);
    }
    return /\bgzip\s*(,|$)/.test(String(headers["accept-encoding"]))
      ? answerOf(type, file.packed, { "content-encoding": "gzip" })
      : answerOf(type, file.plain);
  }
}

function answerOf(
  type: string,
  body: HttpAnswer["body"],
  more: HttpAnswer["headers"] = {},
): HttpAnswer {
  const headers = {
    "content-type": `${type}; charset=utf-8`,
    "content-security-policy": policy,
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
    ...more,
  };
  return { status: 200, headers, body };
}

/**
 * Describes the console's user and their permissions. Failed authentication is returned rather than
 * thrown, so that the page can ask for a token.
 */
async function visitorOf(access: Access, http: HttpRequest): Promise<Visitor> {
  try {
    const principal = await principalOf(access, http);
    const mayObserve = isGranted(principal, "observe");
    return { id: principal.id, mayObserve, mayOperate: isGranted(principal, "operate") };
  } catch (error) {
    if (!(error instanceof LatticeError) || error.code !== "unauthenticated") throw error;
    return { refusal: error.message };
  }
}

/**
 * Locates a built file of the console.
 * @throws LatticeError `failed_precondition` if it is missing
 */
function builtFile(name: string): URL {
  // This relative path works from both `src` and `dist`.
  const file = ownFolder === undefined ? undefined : new URL(`../dist/console/${name}`, ownFolder);
  if (file !== undefined && existsSync(file)) return file;
  throw new LatticeError(
    "failed_precondition",
    "this node has no console, whose files are not in a bundle: leave the package out of the " +
      "bundle (esbuild: --external:latticework) and install it next to it; in a clone, npm run build",
  );
}
