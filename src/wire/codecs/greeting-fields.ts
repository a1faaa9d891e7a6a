/**
 * The wire format of the handshake messages. That of `hello` and `refused` must never change, so that
 * any two releases can tell each other why they cannot connect.
 */
import {
  absent,
  float,
  list,
  oneOf,
  prose,
  struct,
  text,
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

/** The layout has room for a range of protocols, of which only the upper end counts. */
const protocol: Field<number> = {
  bytesMin: 2,
  write({ bytes }, value) {
    bytes.varint(value);
    bytes.varint(value);
  },
  read: ({ bytes }) => Math.max(bytes.varint(), bytes.varint()),
};

export const helloFields: FieldsOf<Omit<HelloMessage, "type">> = {
  protocol,
  features,
  channel: oneOf(["control", "data", "bulk"]),
  cluster,
  node: absent(identity),
};

export const welcomeFields: FieldsOf<Omit<WelcomeMessage, "type">> = {
  features,
  cluster,
  node: identity,
  principal: absent(text(principalBytesMax)),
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
    "other_cluster",
    "older_cluster",
  ]),
  message: prose,
  hint: absent(varint),
};

export const goodbyeFields: FieldsOf<Omit<GoodbyeMessage, "type">> = {
  reason: oneOf(["leaving", "duplicate_link", "idle", "closed", "done"]),
};
