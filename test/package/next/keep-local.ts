import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { writeFileSync } from "node:fs";
import path from "node:path";

/** Keeps Next.js from sending telemetry and looking for updates. Afterward, npm can install nothing. */
export async function keepNextLocal(cwd: string): Promise<void> {
  const config = "export default { experimental: { agentUpgrade: false } };";
  writeFileSync(path.join(cwd, "next.config.mjs"), config);
  const registry = createServer((_request, response) => response.writeHead(404).end());
  await once(registry.listen(0, "127.0.0.1").unref(), "listening");
  const address = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
  Object.assign(process.env, {
    NEXT_TELEMETRY_DISABLED: "1",
    NEXT_IGNORE_INCORRECT_LOCKFILE: "1",
    NPM_CONFIG_REGISTRY: address,
    npm_config_registry: address,
  });
}
