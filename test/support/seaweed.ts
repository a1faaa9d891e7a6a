/** A real S3 server on loopback: SeaweedFS, whose program is `weed`. Use `requires("weed")`. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AwsClient } from "aws4fetch";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import type { BucketCredentials } from "../../src/features/bucket/stores/store-address.ts";
import { pickPorts } from "./pick-ports.ts";

export interface Seaweed extends AsyncDisposable {
  readonly endpoint: string;
  readonly region: string;
  /** They may read, write and list, but not create buckets. */
  readonly credentials: BucketCredentials;
  /** The name of a bucket that exists. */
  readonly bucket: string;
  /** Stops the process, so that requests hang. */
  pause(): void;
  resume(): void;
  /** Kills the process, so that connections are refused. Acknowledged writes survive. */
  kill(): Promise<void>;
  /** Kills the process if it runs, and starts it on the same ports and data. */
  restart(): Promise<void>;
}

const region = "us-east-1";
const bucket = "shop";
const credentials = { accessKeyId: "test-user", secretAccessKey: "secret-of-the-test-user" };
const admin = { accessKeyId: "test-admin", secretAccessKey: "secret-of-the-test-admin" };
const parts = ["s3", "master", "volume", "filer"];
const portFlags = parts.flatMap((part) => [`-${part}.port`, `-${part}.port.grpc`]);
const pollMs = 100;
const probeMs = 5_000;
const keptOutputLengthMax = 4_000;

/** Starting takes about 18 s, and so does a restart: SeaweedFS has a fixed time to warm up. */
export async function startSeaweed(): Promise<Seaweed> {
  const ports = await pickPorts(portFlags.length);
  const endpoint = `http://127.0.0.1:${ports[0]!}`;
  const folder = await mkdtemp(path.join(tmpdir(), "latticework-seaweed-"));
  const identities = [
    identity(admin, ["Admin", "Read", "Write", "List"]),
    identity(credentials, ["Read", "Write", "List"]),
  ];
  await writeFile(path.join(folder, "s3.json"), JSON.stringify({ identities }));

  let child: ChildProcess | undefined;
  let closed: Promise<unknown> = Promise.resolve();
  const killNow = (): void => void child?.kill("SIGKILL");
  const kill = async (): Promise<void> => {
    killNow();
    await closed;
  };
  const restart = async (): Promise<void> => {
    await kill();
    // The server would take further credentials and settings from the environment.
    const env = { PATH: process.env["PATH"], HOME: folder };
    child = spawn("weed", wordsFor(ports), {
      cwd: folder,
      env,
      stdio: ["ignore", "ignore", "pipe"],
    });
    closed = once(child, "close").catch(() => undefined);
    await untilServing(child, endpoint);
  };
  const dispose = async (): Promise<void> => {
    process.off("exit", killNow);
    await kill();
    await rm(folder, { recursive: true });
    // No flag moves these sockets, and a killed server leaves them behind.
    for (const [index, part] of parts.entries()) {
      await rm(`/tmp/seaweedfs-${part}-grpc-${ports[2 * index + 1]!}.sock`, { force: true });
    }
  };

  process.on("exit", killNow);
  try {
    await restart();
  } catch (error) {
    await dispose();
    throw error;
  }
  return {
    endpoint,
    region,
    credentials,
    bucket,
    kill,
    restart,
    pause: () => void child?.kill("SIGSTOP"),
    resume: () => void child?.kill("SIGCONT"),
    [Symbol.asyncDispose]: dispose,
  };
}

function identity({ accessKeyId, secretAccessKey }: BucketCredentials, actions: readonly string[]) {
  const keys = [{ accessKey: accessKeyId, secretKey: secretAccessKey }];
  return { name: accessKeyId, credentials: keys, actions };
}

function wordsFor(ports: readonly number[]): string[] {
  return [
    ...["-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1"],
    ...portFlags.map((flag, index) => `${flag}=${ports[index]!}`),
    ...["-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024"],
    ...["-volume.max=100", "-volume.minFreeSpace=0", "-filer", "-filer.localSocket=filer.sock"],
    ...["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock"],
  ];
}

/** Creates the bucket, and waits until an object can be written to it and read back. */
async function untilServing(child: ChildProcess, endpoint: string): Promise<void> {
  let output = "";
  const note = (more: unknown): void => {
    output = (output + String(more)).slice(-keptOutputLengthMax);
  };
  child.on("error", note).stderr?.on("data", note);
  const client = new AwsClient({ ...admin, service: "s3", region, retries: 0 });
  const succeeds = async (method: string, key: string, body: string | null = null) => {
    const signal = AbortSignal.timeout(probeMs);
    const response = await client.fetch(`${endpoint}/${bucket}${key}`, { method, body, signal });
    await response.arrayBuffer();
    return response.ok;
  };
  const isServing = async (): Promise<boolean> =>
    ((await succeeds("HEAD", "")) || (await succeeds("PUT", ""))) &&
    (await succeeds("PUT", "/probe/ready", "ready")) &&
    // A new server accepts one write, and then holds up all others until it is 15 s old.
    (await succeeds("PUT", "/probe/ready", "ready")) &&
    (await succeeds("GET", "/probe/ready")) &&
    (await succeeds("DELETE", "/probe/ready"));
  const untilAt = performance.now() + patienceMs;
  while (!(await isServing().catch(() => false))) {
    const hasEnded = child.exitCode !== null || child.signalCode !== null;
    if (hasEnded || performance.now() > untilAt) throw new Error(`weed did not start: ${output}`);
    await sleep(pollMs);
  }
}
