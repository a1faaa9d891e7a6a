/** A real S3 server on loopback: MinIO. Use `requires("minio")`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AwsClient } from "aws4fetch";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { pickPorts } from "./pick-ports.ts";

const region = "us-east-1";
const credentials = { accessKeyId: "test-admin", secretAccessKey: "secret-of-the-test-admin" };
const pollMs = 100;

export type Minio = Awaited<ReturnType<typeof startMinio>>;

/** The server has the bucket `shop`, and a key for encryption named `test-key`. */
export async function startMinio() {
  const [port] = await pickPorts(1);
  const address = `127.0.0.1:${port!}`;
  const endpoint = `http://${address}`;
  const folder = await mkdtemp(path.join(tmpdir(), "latticework-minio-"));
  const child = spawn("minio", ["server", "--quiet", "--address", address, "data"], {
    cwd: folder,
    env: {
      PATH: process.env["PATH"],
      HOME: folder,
      MINIO_ROOT_USER: credentials.accessKeyId,
      MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
      MINIO_KMS_SECRET_KEY: `test-key:${Buffer.alloc(32, 1).toString("base64")}`,
      MINIO_UPDATE: "off",
      MINIO_BROWSER: "off",
    },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let output = "";
  child.stderr.on("data", (more) => (output += String(more)));
  const closed = once(child, "close");
  const kill = (): void => void child.kill("SIGKILL");
  process.on("exit", kill);
  const stop = async (): Promise<void> => {
    process.off("exit", kill);
    kill();
    await closed;
    await rm(folder, { recursive: true });
  };

  const client = new AwsClient({ ...credentials, service: "s3", region, retries: 0 });
  const request = (target: string, init: Parameters<AwsClient["fetch"]>[1]) =>
    client.fetch(`${endpoint}/${target}`, init);
  const untilAt = performance.now() + patienceMs;
  while ((await request("shop", { method: "PUT" }).catch(() => undefined))?.ok !== true) {
    if (child.exitCode !== null || performance.now() > untilAt) {
      await stop();
      throw new Error(`minio did not start: ${output}`);
    }
    await sleep(pollMs);
  }
  return { endpoint, region, credentials, request, stop };
}
