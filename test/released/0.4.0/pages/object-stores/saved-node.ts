// saved-node.ts
import { readFile } from "node:fs/promises";
import type { Functions } from "latticework";
import { startNode } from "latticework/node";

export const start = (functions: Functions) =>
  startNode({
    functions,
    bucket: {
      url: "s3://shop/prod",
      region: "eu-central-1",
      // Returns { accessKeyId, secretAccessKey, sessionToken }. It is called for every request.
      credentials: async () => JSON.parse(await readFile("/run/secrets/s3.json", "utf8")),
      keepMs: 30 * 86_400_000,
    },
  });
