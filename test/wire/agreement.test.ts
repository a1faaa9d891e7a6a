import assert from "node:assert/strict";
import { test } from "node:test";
import { protocol } from "../../src/model/version.ts";
import { agree, type LocalSide, type RemoteSide } from "../../src/wire/agreement.ts";
import type { NodeIdentity } from "../../src/wire/messages.ts";

const node: NodeIdentity = {
  id: "a",
  boot: 1,
  address: "ws://a",
  zone: "",
  weight: 1,
  settings: { partitionCount: 1024, replicas: 3, placementVersion: 1 },
};
const mine: LocalSide = { cluster: "prod", node };
const theirs: RemoteSide = {
  protocol,
  cluster: "prod",
  node: { ...node, id: "b" },
};

test("equals agree", () => {
  assert.equal(agree(mine, theirs), undefined);
});

test("a peer with another protocol is refused first, and told what to do", () => {
  const { node: _, ...client } = theirs;
  for (const [peer, step, advice] of [
    [theirs, -1, /stop all nodes/],
    [theirs, 1, /stop all nodes/],
    [client, -1, /: install latticework \d.* for this client, or reload the page/],
    [client, 1, /: upgrade the nodes/],
  ] as const) {
    const refused = agree(mine, { ...peer, protocol: protocol + step, cluster: "other" });
    assert.equal(refused?.code, "protocol_mismatch");
    assert.ok(
      refused.message.startsWith(`you speak protocol ${protocol + step}, this node ${protocol}`),
    );
    assert.match(refused.message, advice);
  }
});

test("another cluster is refused and both names are told", () => {
  const refused = agree(mine, { ...theirs, cluster: "dev" });
  assert.equal(refused?.code, "cluster_mismatch");
  assert.match(refused.message, /"dev".*"prod"/);
});

test("a client may leave the cluster open, a node may not", () => {
  const { node: _, ...client } = theirs;
  assert.equal(agree(mine, { ...client, cluster: "" }), undefined);
  assert.equal(agree(mine, client), undefined);
  assert.equal(agree(mine, { ...client, cluster: "dev" })?.code, "cluster_mismatch");
  assert.equal(agree(mine, { ...theirs, cluster: "" })?.code, "cluster_mismatch");
});

test("a setting that differs is named with both values", () => {
  for (const [setting, name] of [
    ["partitionCount", "partitions is 256 here and 1024 in the cluster"],
    ["replicas", "replicas is 256 here and 3 in the cluster"],
    ["placementVersion", "placementVersion"],
  ] as const) {
    const settings = { ...node.settings, [setting]: 256 };
    const refused = agree(mine, { ...theirs, node: { ...node, settings } });
    assert.equal(refused?.code, "settings_mismatch");
    assert.ok(refused.message.startsWith(name), refused.message);
  }
});
