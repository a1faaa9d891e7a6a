/** A bucket in memory, which simulated processes reach on virtual time, and its faults. */
import { listedMax, type ObjectStore } from "../features/bucket/stores/object-store.ts";
import { LatticeError } from "../model/error.ts";
import type { Random } from "../model/random.ts";
import { sha256 } from "../platform/node/sha256.ts";
import { seededRandom } from "../platform/seeded-random.ts";
import type { VirtualNode } from "../platform/virtual/virtual-node.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";

/** A request and its answer each travel for a random time in this range. */
const travelMsMin = 2;
const travelMsMax = 20;
/** A late request takes effect up to this long after it has failed. */
const lateMsMax = 15_000;

export interface BucketRequest {
  readonly node: string;
  readonly method: "get" | "put" | "swap" | "list" | "delete";
  /** The key or the listed folder, with the prefix, as in `objects`. */
  readonly key: string;
}

/** How a request fails as `unavailable`: without effect, after its effect, or before it. */
export type BucketFault = "fail" | "fail-after-effect" | "fail-before-late-effect";

export class SimulatedBucket {
  /** The objects by their keys, prefix included. Tests may read and damage them. */
  readonly objects = new Map<string, Uint8Array>();
  /** Whether requests that arrive now fail, without effect. */
  isDown = false;
  /** Whether every swap succeeds, as in stores that accept conditions and ignore them. */
  ignoresConditions = false;
  /** Is called when a request is issued, and may make it fail. */
  onRequest?: ((request: BucketRequest) => BucketFault | undefined) | undefined;
  /** Is called just after an object was written or deleted, with its key in `objects` and its writer. */
  onChange?: ((key: string, node: string) => void) | undefined;

  readonly #time: VirtualTime;
  readonly #random: Random;

  constructor(time: VirtualTime) {
    this.#time = time;
    this.#random = seededRandom(time.seed, "bucket");
  }

  /** One process's view of a prefix. Its requests outlive a crash, but get no answers then. */
  open(prefix: string, platform: VirtualNode): ObjectStore {
    const start = prefix === "" ? "" : `${prefix}/`;
    const aborts = new Set<() => void>();
    const send = <T>(method: BucketRequest["method"], key: string, effect: (key: string) => T) =>
      this.#send(platform, aborts, { node: platform.name, method, key: start + key }, effect);
    return {
      url: `s3://simulated/${prefix}`.replace(/\/$/, ""),
      get: (key, { offset, length } = { offset: 0, length: Infinity }) =>
        send("get", key, (whole) => {
          const bytes = this.objects.get(whole);
          if (bytes === undefined) return undefined;
          const part = new Uint8Array(bytes.subarray(offset, offset + length));
          return { bytes: part, version: sha256(bytes) };
        }),
      put: (key, bytes) =>
        send("put", key, (whole) => {
          this.#write(whole, bytes, platform.name);
        }),
      swap: (key, bytes, expected) =>
        send("swap", key, (whole) => {
          const current = this.objects.get(whole);
          if (!this.ignoresConditions && (current && sha256(current)) !== expected)
            return undefined;
          this.#write(whole, bytes, platform.name);
          return sha256(bytes);
        }),
      list: (folder, after = "") =>
        send("list", folder, (whole) =>
          [...this.objects.keys()]
            .filter((key) => key.startsWith(whole) && !key.includes("/", whole.length))
            .map((key) => key.slice(start.length))
            .filter((key) => key > after)
            .sort()
            .slice(0, listedMax),
        ),
      delete: (key) =>
        send("delete", key, (whole) => {
          if (this.objects.delete(whole)) this.onChange?.(whole, platform.name);
        }),
      close() {
        for (const abort of aborts) abort();
        aborts.clear();
      },
    };
  }

  #write(key: string, bytes: Uint8Array, node: string): void {
    this.objects.set(key, new Uint8Array(bytes));
    this.onChange?.(key, node);
  }

  #send<T>(
    platform: VirtualNode,
    aborts: Set<() => void>,
    request: BucketRequest,
    effect: (key: string) => T,
  ): Promise<T> {
    const { timers } = this.#time;
    const { method, key } = request;
    return new Promise((resolve, reject) => {
      if (platform.state === "stopped") return;
      const fail = (): void => {
        reject(new LatticeError("unavailable", `${method} s3://simulated/${key}: no answer`));
      };
      const answer = (settle: () => void): void => {
        platform.input.after(this.#travelMs(), () => {
          aborts.delete(fail);
          settle();
        });
      };
      aborts.add(fail);
      const fault = this.onRequest?.(request);
      timers.after(this.#travelMs(), () => {
        if (this.isDown || fault === "fail") {
          answer(fail);
        } else if (fault === "fail-before-late-effect") {
          answer(fail);
          timers.after(travelMsMax + this.#random() * lateMsMax, () => void effect(key));
        } else {
          const result = effect(key);
          answer(fault === undefined ? resolve.bind(undefined, result) : fail);
        }
      });
    });
  }

  #travelMs(): number {
    return travelMsMin + this.#random() * (travelMsMax - travelMsMin);
  }
}
