/**
 * Caches a role's key, and renews it at the first request after half of its life. Requests go on with
 * the old key meanwhile, so they notice a failed renewal only once that key has expired.
 * Times are on the wall clock, which also counts the time in which a machine was suspended.
 */
import { LatticeError } from "../../../model/error.ts";
import type { Platform } from "../../../platform/platform.ts";
import { Attempts, type Attempt } from "./attempts.ts";
import type { AccessKey, Credentials } from "./credentials.ts";
import type { Role } from "./role.ts";

/** A key that comes without an expiry is taken to last as long as the shortest that Amazon issues. */
const defaultLifeMs = 900_000;
const retryMs = 10_000;
/** A store that rejects every key causes only one renewal in this time. */
const rejectionGapMs = 5_000;
/** A key that expires sooner than this might do so on the way, so requests wait for its renewal. */
const marginMs = 10_000;
/** This exceeds the renewal's own limits, whose errors say more. */
const renewalMs = 30_000;

type Services = Pick<Platform, "clock" | "timers"> & Partial<Pick<Platform, "logger">>;

export class RoleCredentials implements Credentials {
  readonly #role: Role;
  readonly #platform: Services;
  readonly #attempts: Attempts;
  #key: AccessKey | undefined;
  #expiresAt = -Infinity;
  #renewAt = -Infinity;
  /** When a rejection last caused a renewal, on the monotonic clock. */
  #rejectedAt = -Infinity;
  #isRejected = false;
  #renewal: Promise<AccessKey> | undefined;

  constructor(role: Role, platform: Services) {
    this.#role = role;
    this.#platform = platform;
    this.#attempts = new Attempts(platform.timers);
  }

  async get(attempt: Attempt): Promise<AccessKey> {
    const now = this.#platform.clock.wallNow();
    if (now < this.#renewAt) return this.#key!;
    this.#renewal ??= this.#renew().finally(() => (this.#renewal = undefined));
    if (!this.#isRejected && now < this.#expiresAt - marginMs) {
      this.#renewal.catch(() => undefined);
      return this.#key!;
    }
    attempt.allow(renewalMs, "the role's credentials");
    return this.#renewal;
  }

  forget(): void {
    const now = this.#platform.clock.now();
    if (now < this.#rejectedAt + rejectionGapMs) return;
    this.#rejectedAt = now;
    this.#isRejected = true;
    this.#renewAt = -Infinity;
  }

  close(): void {
    this.#attempts.abortAll();
  }

  async #renew(): Promise<AccessKey> {
    const { clock, logger } = this.#platform;
    try {
      const issued = await this.#attempts.run("getting the role's credentials", this.#role);
      this.#key = issued.key;
      this.#expiresAt = issued.expiresAt ?? clock.wallNow() + defaultLifeMs;
      this.#renewAt = (clock.wallNow() + this.#expiresAt) / 2;
    } catch (error) {
      if (this.#key === undefined) throw error;
      const { message } = error as Error;
      // A role that has worked once is worth waiting for, whatever its issuer says now.
      if (clock.wallNow() >= this.#expiresAt) throw new LatticeError("unavailable", message);
      this.#renewAt = Math.min(clock.wallNow() + retryMs, this.#expiresAt);
      logger?.warn(`${message}. The old ones are used until they expire`);
    }
    this.#isRejected = false;
    return this.#key;
  }
}
