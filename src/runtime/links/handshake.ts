/**
 * Decides whether two nodes may link. The dialling side sends a hello; the accepting side agrees,
 * or refuses with a code that names the mismatch. This module is pure and does no I/O.
 */
import type { HelloJudgement } from "../../membership/duplicate-id-guard.ts";
import type { BootId } from "../../model/ids.ts";
import { isLinkLocal } from "../../model/link-local.ts";
import { protocol } from "../../model/version.ts";
import { hostOfPeer, parseAddress } from "../../transport/address.ts";
import { isLoopbackAddress, isLoopbackHost } from "../../transport/loopback.ts";
import { agree } from "../../wire/agreement.ts";
import type {
  ChannelName,
  HelloMessage,
  NodeIdentity,
  RefusalCode,
  RefusedMessage,
  WelcomeMessage,
} from "../../wire/messages.ts";

export interface LocalIdentity {
  readonly cluster: string;
  readonly node: NodeIdentity;
  /** The feature strings that this node sends other nodes in its hello or welcome. */
  readonly features: readonly string[];
}

export function helloFor(local: LocalIdentity, channel: ChannelName): HelloMessage {
  return {
    type: "hello",
    protocol,
    features: local.features,
    channel,
    cluster: local.cluster,
    node: local.node,
  };
}

export function welcomeFor(local: LocalIdentity, hello: HelloMessage): WelcomeMessage {
  return {
    type: "welcome",
    features: hello.node === undefined ? [] : local.features,
    cluster: local.cluster,
    node: local.node,
  };
}

export function refusal(code: RefusalCode, message: string, remembered?: BootId): RefusedMessage {
  return remembered === undefined
    ? { type: "refused", code, message }
    : { type: "refused", code, message, hint: remembered };
}

/**
 * Returns a refusal if a hello does not match this node's protocol, cluster or settings.
 * @param remoteAddress the peer's `host:port`, as this node sees it
 */
export function refuseMismatch(
  local: LocalIdentity,
  hello: HelloMessage,
  remoteAddress: string,
): RefusedMessage | undefined {
  return agree(local, hello) ?? refuseAddress(hello.node, remoteAddress);
}

/**
 * Returns a refusal if a node advertises an address that other hosts cannot dial. If it were
 * admitted, only some members could connect to it.
 */
export function refuseAddress(
  peer: NodeIdentity | undefined,
  remoteAddress: string,
): RefusedMessage | undefined {
  const stated = parseAddress(peer?.address ?? "")?.host;
  if (stated === undefined) return undefined;
  const seen = hostOfPeer(remoteAddress);
  const isElsewhere = isLoopbackHost(stated) && !isLoopbackAddress(seen);
  if (!isElsewhere && !isLinkLocal(stated)) return undefined;
  return refusal(
    "settings_mismatch",
    `others cannot dial ${peer?.address ?? ""}: listen on an address that they reach, such as ${seen}, ` +
      "or name one with advertise (--advertise)",
  );
}

/**
 * Builds the refusal message for a peer after the membership protocol has rejected its node id, or
 * the id of its current run (boot id).
 */
export function refusalOf(
  judgement: HelloJudgement & { readonly type: "refuse" },
  local: NodeIdentity,
  peer: NodeIdentity,
): RefusedMessage {
  switch (judgement.code) {
    case "same_node":
      return refusal("same_node", `${local.address} is this node itself: leave it out of join`);
    case "duplicate_node":
      return refusal(
        "duplicate_node",
        `node id ${peer.id} is in use by another process: give ${peer.address} another id (--id)`,
      );
    case "boot_too_low":
      return refusal(
        "boot_too_low",
        `${peer.id} has already been seen with a later start than this one`,
        judgement.rememberedBoot,
      );
    case "leaving":
      return refusal("leaving", "this node is leaving");
  }
}
