/** Addresses as people write them, and where a node says that it is. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { advertisedAddress } from "../../src/node/advertised-address.ts";
import { refuseAddress } from "../../src/runtime/links/handshake.ts";
import { formatAddress, hostAndPort, parseAddress } from "../../src/transport/address.ts";
import { addressesBehind } from "../../src/transport/node/name-lookup.ts";

test("an address has a host, and perhaps a scheme and a port", () => {
  const parts = (text: string): unknown[] => {
    const { scheme, host, port } = parseAddress(text) ?? {};
    return [scheme, host, port];
  };
  assert.deepEqual(parts("wss://Node-1.example.org:443"), ["wss", "node-1.example.org", 443]);
  assert.deepEqual(parts("ws://[fd00::1]:7400/"), ["ws", "[fd00::1]", 7400]);
  assert.deepEqual(parts("10.0.0.1"), [undefined, "10.0.0.1", undefined]);
  assert.equal(
    formatAddress({ scheme: "wss", host: "[fd00::1]", port: 7400 }),
    "wss://[fd00::1]:7400",
  );
  const wrong = ["", "http://a:1", "ws://", "ws://a:0", "ws://a:65536", "ws://a:1/path", "fd00::1"];
  assert.deepEqual(wrong.map(parseAddress).filter(Boolean), []);
});

test("what a node does not advertise is as bound, and encrypted beyond loopback", () => {
  const secrets = ["s".repeat(43)];
  const bound = "ws://127.0.0.1:7402";
  const advertise = "node-1.example.org";
  const cases = [
    [{ advertise: undefined, host: "127.0.0.1", secrets }, "ws://127.0.0.1:7402"],
    [{ advertise, host: "0.0.0.0", secrets }, "wss://node-1.example.org:7402"],
    [{ advertise, host: "0.0.0.0", secrets: [] }, "ws://node-1.example.org:7402"],
    [{ advertise: `${advertise}:443`, host: "::", secrets }, "wss://node-1.example.org:443"],
    [{ advertise: "ws://[fd00::1]:1", host: "::", secrets }, "ws://[fd00::1]:1"],
  ] as const;
  for (const [settings, expected] of cases) {
    assert.equal(advertisedAddress(settings, bound), expected);
  }
});

test("a node that others cannot dial where it says is refused with what to do", () => {
  const node = (address: string) => ({
    id: "n",
    boot: 1,
    address,
    zone: "",
    weight: 1,
    settings: { partitionCount: 1, replicas: 1, placementVersion: 1 },
  });
  const refused = refuseAddress(
    node("ws://127.0.0.1:7400"),
    hostAndPort({ remoteAddress: "::ffff:10.0.0.7", remotePort: 50_000 }),
  );
  assert.equal(refused?.code, "settings_mismatch");
  assert.match(refused.message, /others cannot dial ws:.*such as 10\.0\.0\.7.*--advertise/);
  assert.equal(refuseAddress(node("ws://127.0.0.1:7400"), "127.0.0.1:50000"), undefined);
  assert.equal(refuseAddress(node("wss://10.0.0.7:7400"), "10.0.0.7:50000"), undefined);
  assert.ok(refuseAddress(node("ws://169.254.7.7:7400"), "10.0.0.7:50000"));
});

test("an address without a name stands for itself", async () => {
  for (const address of ["ws://127.0.0.1:7400", "wss://[::1]:7400", "ws://localhost:7400"]) {
    assert.deepEqual(await addressesBehind(address, "wss"), [address]);
  }
});
