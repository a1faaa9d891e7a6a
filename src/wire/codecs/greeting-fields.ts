/**
 * The wire format of the handshake messages, which is the same in all protocol versions (see
 * `link-codec.ts`). Only a `welcome` may end with more, because it knows its reader's version.
 */
import {
  absent,
  float,
  list,
  oneOf,
  prose,
  struct,
  text,
  trailing,
  varint,
  type Field,
  type FieldsOf,
} from "./field.ts";
import type {
  GoodbyeMessage,
  HelloMessage,
  NodeIdentity,
  RefusedMessage,
  WelcomeMessage,
} from "../messages.ts";

/** The wire limit for a node id: 128 characters of 3 bytes. */
export const nodeIdBytesMax = 384;
export const addressBytesMax = 1024;
const featuresMax = 64;
const featureBytesMax = 64;
const clusterBytesMax = 384;
const zoneBytesMax = 512;
/** The wire limit for a principal's id: 256 characters of 3 bytes. */
const principalBytesMax = 768;

const features = list(text(featureBytesMax), featuresMax);
const cluster = text(clusterBytesMax);

// The codec of a node's identity. Its strings are not interned, because the handshake has not set
// the link's limits yet.
const identity: Field<NodeIdentity> = struct<NodeIdentity>({
  id: text(nodeIdBytesMax),
  boot: varint,
  address: text(addressBytesMax),
  zone: text(zoneBytesMax),
  weight: float,
  settings: struct<NodeIdentity["settings"]>({
    partitionCount: varint,
    replicas: varint,
    placementVersion: varint,
  }),
});

export const helloFields: FieldsOf<Omit<HelloMessage, "type">> = {
  protocolMin: varint,
  protocolMax: varint,
  features,
  channel: oneOf(["control", "data", "bulk"]),
  cluster,
  node: absent(identity),
};

export const welcomeFields: FieldsOf<Omit<WelcomeMessage, "type">> = {
  protocol: varint,
  features,
  cluster,
  node: identity,
  principal: { absent: trailing(text(principalBytesMax)) },
};

export const refusedFields: FieldsOf<Omit<RefusedMessage, "type">> = {
  code: oneOf([
    "protocol_mismatch",
    "cluster_mismatch",
    "settings_mismatch",
    "duplicate_node",
    "same_node",
    "boot_too_low",
    "leaving",
    "not_ready",
    "overloaded",
    "malformed",
    "unauthenticated",
  ]),
  message: prose,
  rememberedBoot: absent(varint),
};

export const goodbyeFields: FieldsOf<Omit<GoodbyeMessage, "type">> = {
  reason: oneOf(["leaving", "duplicate_link", "idle", "closed", "done"]),
};
