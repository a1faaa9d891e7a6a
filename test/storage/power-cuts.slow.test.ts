/**
 * Processes that are killed, lose their power or find a broken disk, one after the other on one disk,
 * on virtual time: what was told to be synced is there, in order, and nothing behind a gap. Synced
 * records can be read by their address all the while.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { randomBelow } from "../../src/model/random.ts";
import { VirtualDisk } from "../../src/platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../../src/platform/virtual/virtual-folder.ts";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { isThorough } from "../support/is-thorough.ts";
import { extentOf, Registers } from "./registers.ts";

const seeds = isThorough ? 800 : 50;
const livesPerSeed = 6;

test(`${seeds} disks keep what was synced through kills, power cuts and failures`, async () => {
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await runLives(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${String(error)}`, { cause: error });
    }
  }
});

async function runLives(seed: number): Promise<void> {
  const time = new VirtualTime({ seed });
  const disk = new VirtualDisk(time.random);
  let synced: ReadonlyMap<number, number> = new Map();
  let latest: ReadonlyMap<number, number> = new Map();
  for (let life = 0; life < livesPerSeed; life++) {
    const node = time.node("a");
    const registers = new Registers(new VirtualFolder(disk, node), node);
    const outcome = await time.settled(registers.read());
    assert.ok(["blank", "whole", "torn"].includes(outcome.type), JSON.stringify(outcome));
    for (const [partition, value] of synced) {
      const read = registers.values.get(partition) ?? 0;
      assert.ok(read >= value, `partition ${partition}: ${value} was synced, ${read} is there`);
    }
    for (const [partition, value] of registers.values) {
      assert.ok(value <= (latest.get(partition) ?? 0), "a change that nobody made");
    }
    await time.settled(readAgain(registers));
    await live(time, disk, registers);
    synced = registers.synced;
    latest = registers.values;
    if (time.random() < 0.2) await time.settled(registers.log.close());
    node.stop();
    if (time.random() < 0.6) disk.cutPower();
    disk.failsNextSync = false;
  }
}

async function readAgain({ log, places }: Registers): Promise<void> {
  const found = new Map();
  await log.reread({
    visit: (partition, bytes, _kind, address) => found.set(partition, extentOf(bytes, address)),
    progress: () => {},
    endGroup: () => undefined,
  });
  assert.deepEqual(found, places);
}

async function live(time: VirtualTime, disk: VirtualDisk, registers: Registers): Promise<void> {
  const { random } = time;
  const between = (): Promise<void> => time.sleep(random() * 3);
  const partitions = 1 + randomBelow(random, 6);
  const pins: (() => void)[] = [];
  for (let step = randomBelow(random, 150); step > 0; step--) {
    registers.readPlaces();
    if (random() < 0.03) pins.push(registers.pin());
    if (random() < 0.04) pins.shift()?.();
    for (let count = randomBelow(random, 5); count > 0; count--) {
      registers.change(randomBelow(random, partitions) - 1);
    }
    await registers.writeImages(random() < 0.3 ? between : undefined);
    if (random() < 0.6) await between();
    if (random() < 0.01) disk.failsNextSync = true;
    if (registers.log.failure !== undefined && random() < 0.3) {
      // The next sync may be one of these.
      await time.settled(registers.log.restart()).catch((error: unknown) => {
        assert.equal(error, registers.log.failure);
      });
    }
  }
}
