/**
 * Converts a node's flags into options for `startNode`, which validates them. The secret comes from
 * the environment, where other users of the machine cannot read it.
 */
import type { LogLevel, NodeOptions, WatchdogMode } from "latticework/node";
import { durationOf } from "../duration.ts";
import type { NodeProgram } from "../node-program.ts";
import { timeOfFlag } from "../time-flag.ts";
import { UsageError } from "../usage-error.ts";
import { secretFromEnvironment } from "./secret-from-environment.ts";

export interface NodeFlags {
  readonly host?: string | undefined;
  readonly port?: string | undefined;
  readonly routesPort?: string | undefined;
  readonly join?: readonly string[] | undefined;
  readonly id?: string | undefined;
  readonly cluster?: string | undefined;
  readonly minNodes?: string | undefined;
  readonly zone?: string | undefined;
  readonly weight?: string | undefined;
  readonly advertise?: string | undefined;
  readonly replicas?: string | undefined;
  readonly partitions?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly inMemory?: boolean | undefined;
  readonly coldKeys?: boolean | undefined;
  readonly bucket?: string | undefined;
  readonly bucketEvery?: string | undefined;
  readonly bucketKeep?: string | undefined;
  readonly bucketForce?: boolean | undefined;
  readonly takeOver?: boolean | undefined;
  readonly from?: string | undefined;
  readonly at?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly allowedOrigins?: readonly string[] | undefined;
  readonly insecure?: boolean | undefined;
  readonly exposeErrors?: boolean | undefined;
  readonly watchdog?: string | undefined;
  readonly log?: string | undefined;
  readonly acceptDeploys?: boolean | undefined;
  readonly usageFile?: string | undefined;
  readonly idleExit?: string | undefined;
  readonly wakeFile?: string | undefined;
}

export function nodeOptionsOf({ functions, auth }: NodeProgram, flags: NodeFlags): NodeOptions {
  return {
    functions,
    auth,
    listen: { host: flags.host, port: numberOf(flags.port), fd: activatedSocket() },
    routesPort: numberOf(flags.routesPort),
    join: flags.join,
    nodeId: flags.id,
    cluster: flags.cluster,
    minNodes: numberOf(flags.minNodes),
    zone: flags.zone,
    weight: numberOf(flags.weight),
    advertise: flags.advertise,
    replicas: numberOf(flags.replicas),
    partitions: numberOf(flags.partitions),
    dataDir: flags.dataDir,
    coldKeys: flags.coldKeys,
    bucket: bucketOf(flags),
    from: sourceOf(flags),
    tls: certificateOf(flags),
    allowedOrigins: flags.allowedOrigins,
    insecure: flags.insecure,
    secret: secretFromEnvironment(),
    exposeErrors: flags.exposeErrors,
    watchdog: flags.watchdog as WatchdogMode | undefined,
    logger: flags.log as LogLevel | undefined,
    acceptDeploys: flags.acceptDeploys,
    usage: flags.usageFile === undefined ? undefined : { to: flags.usageFile },
    idle: idleOf(flags),
  };
}

/** The descriptor of the socket that systemd has passed to this process, as sd_listen_fds(3) says. */
export function activatedSocket(): number | undefined {
  const { LISTEN_PID: pid, LISTEN_FDS: count = "0" } = process.env;
  if (pid !== String(process.pid) || count === "0") return undefined;
  if (count === "1") return 3;
  throw new UsageError(
    `a node has one port, and was passed ${count} sockets: keep one ListenStream`,
  );
}

/**
 * Replaces a "port in use" error with a helpful one if systemd passed the listening socket to a
 * wrapper, such as `npx`, instead of this process. Other errors are returned unchanged.
 */
export function explainMissedSocket(error: unknown): unknown {
  const { LISTEN_PID: pid } = process.env;
  if (pid === undefined || pid === String(process.pid) || !(error instanceof Error)) return error;
  if ((error.cause as NodeJS.ErrnoException | undefined)?.code !== "EADDRINUSE") return error;
  return new UsageError(
    `the port is in use, and systemd passed its socket to process ${pid} (LISTEN_PID), not to this ` +
      "one: run node directly instead of through npx or npm, and put exec before it in a shell",
  );
}

function bucketOf(flags: NodeFlags): NodeOptions["bucket"] {
  const { bucket: url, bucketEvery, bucketKeep, bucketForce: force, takeOver } = flags;
  if (url === undefined && takeOver === true) throw new UsageError("--take-over needs --bucket");
  if (url === undefined && force === true) throw new UsageError("--bucket-force needs --bucket");
  const msOf = (flag: string, text: string | undefined): number | undefined => {
    if (text === undefined) return undefined;
    if (url === undefined) throw new UsageError(`${flag} needs --bucket`);
    return durationOf(flag, text);
  };
  const everyMs = msOf("--bucket-every", bucketEvery);
  const keepMs = msOf("--bucket-keep", bucketKeep);
  return url === undefined ? undefined : { url, everyMs, keepMs, takeOver, force };
}

function sourceOf({ from: url, at }: NodeFlags): NodeOptions["from"] {
  if (at === undefined) return url;
  if (url === undefined) throw new UsageError("--at needs --from, the bucket to copy");
  return { url, at: new Date(timeOfFlag("--at", at)) };
}

function idleOf({ idleExit, wakeFile }: NodeFlags): NodeOptions["idle"] {
  if (idleExit !== undefined) return { afterMs: durationOf("--idle-exit", idleExit, 1), wakeFile };
  if (wakeFile !== undefined) throw new UsageError("--wake-file needs --idle-exit");
  return undefined;
}

/**
 * Builds the TLS options from the flags. A key without a certificate, or the reverse, is left for
 * `startNode` to reject.
 */
function certificateOf({ tlsKey, tlsCert }: NodeFlags): NodeOptions["tls"] {
  if (tlsKey === undefined && tlsCert === undefined) return undefined;
  return { key: tlsKey ?? "", cert: tlsCert ?? "" };
}

function numberOf(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Number(text);
}
