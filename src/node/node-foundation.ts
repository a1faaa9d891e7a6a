/** What the parts of a node are built upon. */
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

/** What a node stands on. */
export interface NodeFoundation {
  readonly platform: NodePlatform;
  readonly transport: Transport;
  readonly compute: Compute;
  /** @default all */
  readonly features?: readonly Feature[] | undefined;
  readonly featureOptions?: FeatureOptions | undefined;
  /** Already bound. */
  readonly listener: Listener;
  readonly identity: NodeIdentity;
  readonly watches: OwnWatches;
  /** Where this node writes down what its copies hold; closed by it. */
  readonly disk: NodeDisk | undefined;
  /** Who may come in. */
  readonly access: Access;
  /**
   * Guards work that belongs to no call; the platform's timers and the transport are already
   * guarded.
   */
  readonly defects: Defects;
  /** Who reads what happens to the node. */
  readonly feed: EventFeed;
  /** Others remember a later boot of this node: this boot id must not be used. */
  bootTooLow(remembered: BootId): void;
  /** Something happened after which this process cannot go on. */
  fatal(error: LatticeError): void;
}
