/**
 * The flags of a node, which are texts, as options of `startNode`, which checks them. The secret comes
 * from the environment, where other users of the machine cannot read it.
 */
import type { LogLevel, NodeOptions, WatchdogMode } from "latticework/node";
import type { NodeProgram } from "../node-program.ts";
import { secretFromEnvironment } from "./secret-from-environment.ts";

export interface NodeFlags {
  readonly host?: string | undefined;
  readonly port?: string | undefined;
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
  readonly tlsKey?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly insecure?: boolean | undefined;
  readonly exposeErrors?: boolean | undefined;
  readonly watchdog?: string | undefined;
  readonly log?: string | undefined;
}

export function nodeOptionsOf({ functions, auth }: NodeProgram, flags: NodeFlags): NodeOptions {
  return {
    functions,
    auth,
    listen: { host: flags.host, port: numberOf(flags.port) },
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
    tls: certificateOf(flags),
    insecure: flags.insecure,
    secret: secretFromEnvironment(),
    exposeErrors: flags.exposeErrors,
    watchdog: flags.watchdog as WatchdogMode | undefined,
    logger: flags.log as LogLevel | undefined,
  };
}

/** What is missing the node itself says. */
function certificateOf({ tlsKey, tlsCert }: NodeFlags): NodeOptions["tls"] {
  if (tlsKey === undefined && tlsCert === undefined) return undefined;
  return { key: tlsKey ?? "", cert: tlsCert ?? "" };
}

function numberOf(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Number(text);
}
