// app.ts
import { readFileSync } from "node:fs";
import type { RequestListener } from "node:http";
import type { Credentials } from "latticework/node";

/** Signs everybody in, and serves the page. */
export const app: RequestListener = ({ url }, response) => {
  if (url === "/page.js") {
    response.setHeader("content-type", "text/javascript; charset=utf-8");
    response.end(readFileSync("page.js"));
    return;
  }
  response.setHeader("content-type", "text/html; charset=utf-8");
  response.setHeader("set-cookie", "user=ann; HttpOnly; SameSite=Strict");
  response.end(
    '<!doctype html><link rel="icon" href="data:,"><main></main><script type="module" src="/page.js"></script>',
  );
};

export function userOf(headers: Credentials["headers"]): { id: string } | undefined {
  const [, id] = /\buser=(\w+)/.exec(String(headers["cookie"])) ?? [];
  return id === undefined ? undefined : { id };
}
