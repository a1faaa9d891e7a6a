/** The resources and the identity that exist before the parts of a node are built. */
import type { LatticeError } from "../model/error.ts";
import type { BootId } from "../model/ids.ts";
import type { Compute } from "../platform/compute.ts";
import type { NodePlatform } from "../platform/platform.ts";
import type { Feature, FeatureOptions } from "../runtime/feature.ts";
import type { Listener, Transport } from "../transport/transport.ts";
import type { NodeIdentity } from "../wire/messages.ts";
import type { Access } from "../runtime/clients/access.ts";
import type { OwnWatches } from "./own-watches.ts";
import type { Defects } from "../runtime/diagnostics/defects.ts";
import type { EventFeed } from "../runtime/diagnostics/event-feed.ts";
import type { NodeDisk } from "../runtime/disk/node-disk.ts";

export interface NodeFoundation {
  readonly platform: NodePlatform;
  readonly transport: Transport;
  readonly compute: Compute;
  /** The features of the node. @default all */
  readonly features?: readonly Feature[] | undefined;
  readonly featureOptions?: FeatureOptions | undefined;
  /** The listener on the node's port, which is already bound. */
  readonly listener: Listener;
  readonly identity: NodeIdentity;
  readonly watches: OwnWatches;
  /** The node's disk log, if it has a data folder. The node closes it when it stops. */
  readonly disk: NodeDisk | undefined;
  /** Authenticates the clients of this node. */
  readonly access: Access;
  /**
   * Catches and reports exceptions of background work. The platform's timers and the transport are
   * already wrapped in it.
   */
  readonly defects: Defects;
  /** Passes the node's diagnostic events to their readers. */
  readonly feed: EventFeed;
  /**
   * Called when other nodes remember a higher boot id (the id of one start) for this node. The
   * current id must then no longer be used.
   */
  bootTooLow(remembered: BootId): void;
  /** Offers the number of partitions of another node, and returns whether this one starts anew with it. */
  takesCount(partitionCount: number): boolean;
  /** Reports an error after which the node must stop. */
  fatal(error: LatticeError): void;
}
