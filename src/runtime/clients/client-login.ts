/**
 * Authenticates a client after its hello. No message is buffered in the meantime. The client is
 * asked for new credentials before the current ones expire, and when `auth` no longer accepts them.
 */
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { keepsPermission, type Principal } from "../../model/principal.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import type { MessageChannel, MessageHandlers } from "../../transport/message-channel.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { credentialsFeature, type HelloMessage, type Message } from "../../wire/messages.ts";
import type { Access, Credentials } from "./access.ts";
import { StandingLogin } from "./standing-login.ts";

/**
 * Credentials are renewed in the last tenth of their lifetime, but at most this many milliseconds
 * before they expire.
 */
const renewMsMax = 60_000;
const renewShare = 0.1;
/** The longest delay that a timer supports. */
const timerMsMax = 2 ** 31 - 1;

export interface ClientLoginOptions {
  readonly access: Access;
  readonly platform: Pick<Platform, "clock" | "timers">;
  readonly channel: MessageChannel;
  /**
   * Called when the client is first authenticated. Returns the handlers for its messages, or
   * `undefined` if it is refused for another reason.
   */
  admitted(principal: Principal): MessageHandlers | undefined;
  /** Called when the client's credentials, renewed or not, have been accepted again. */
  renewed(principal: Principal): void;
}

/** Authenticates a client when it connects, and again whenever its credentials expire. */
export class ClientLogin implements MessageHandlers {
  readonly #options: ClientLoginOptions;
  #next: MessageHandlers | undefined;
  #principal: Principal | undefined;
  #standing: StandingLogin | undefined;
  #timer: Timer | undefined;
  #isAsked = false;
  #isClosed = false;

  constructor(options: ClientLoginOptions, hello: HelloMessage) {
    this.#options = options;
    options.channel.isKnown = false;
    if (hello.features.includes(credentialsFeature)) {
      this.#timer = options.platform.timers.after(limits.helloDeadlineMs, () => {
        this.#refuse(new LatticeError("unauthenticated", "no credentials came within 5 s"));
      });
    } else {
      this.#ask(undefined);
    }
  }

  message(message: Message): void {
    if (message.type === "credentials") this.#ask(message.token);
    else if (this.#next !== undefined) this.#next.message(message);
    else if (message.type !== "goodbye" && message.type !== "echo") {
      this.#options.channel.close(closeCodes.handshake, `${message.type} before the welcome`);
    }
  }

  /** The handler for batches of calls, available once the client is authenticated. */
  get calls(): MessageHandlers["calls"] {
    return this.#next?.calls;
  }

  drain(): void {
    this.#next?.drain?.();
  }

  closed(...how: Parameters<MessageHandlers["closed"]>): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#standing?.stop();
    this.#next?.closed(...how);
  }

  /** Checks the client's credentials. A token that arrives while a check is running is ignored. */
  #ask(token: string | undefined): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    // The credentials arrived in time, and their check has its own timeout.
    if (this.#next === undefined) this.#timer?.cancel();
    const { access, channel } = this.#options;
    const { headers = {}, remoteAddress } = channel.origin;
    const credentials = { token, headers, remoteAddress };
    access.admit(credentials).then(
      (principal) => {
        this.#isAsked = false;
        if (!this.#isClosed) this.#known(principal, credentials);
      },
      (error: unknown) => {
        this.#isAsked = false;
        if (!this.#isClosed) this.#refuse(error as LatticeError);
      },
    );
  }

  #known(principal: Principal, credentials: Credentials): void {
    const change = this.#principal && changeBetween(this.#principal, principal);
    if (change !== undefined) {
      this.#refuse(new LatticeError("unavailable", `${change}: connect again`));
      return;
    }
    this.#principal = principal;
    this.#options.channel.isKnown = true;
    if (this.#next === undefined) this.#next = this.#options.admitted(principal);
    else this.#options.renewed(principal);
    this.#timer?.cancel();
    this.#standing?.stop();
    if (this.#next === undefined || this.#isClosed) return;
    if (principal.expiresAt !== undefined) this.#watchExpiry(principal.expiresAt);
    this.#standing = this.#keep(principal, credentials);
  }

  #keep(principal: Principal, credentials: Credentials): StandingLogin {
    const { access, platform } = this.#options;
    return new StandingLogin({
      access,
      timers: platform.timers,
      credentials,
      principal,
      confirmed: (now) => {
        this.#principal = now;
        this.#options.renewed(now);
      },
      ended: (error) => {
        // A client can send a new token over its connection, but a new cookie only with the next.
        if (error.code === "unauthenticated" && credentials.token !== undefined)
          this.#demandCredentials(limits.helloDeadlineMs, error.message);
        else this.#refuse(new LatticeError("unavailable", error.message));
      },
    });
  }

  /**
   * Asks the client to renew its credentials, and disconnects it if they expire.
   * @param expiresAt the wall-clock time of expiry
   */
  #watchExpiry(expiresAt: number): void {
    const { clock, timers } = this.#options.platform;
    const leftMs = expiresAt - clock.wallNow();
    const renewMs = Math.min(renewMsMax, leftMs * renewShare);
    this.#timer = timers.after(Math.min(timerMsMax, leftMs - renewMs), () => {
      if (leftMs > timerMsMax) {
        this.#watchExpiry(expiresAt);
        return;
      }
      this.#demandCredentials(renewMs, "your credentials have expired");
    });
  }

  /** Asks the client for new credentials, and disconnects it unless they are accepted in time. */
  #demandCredentials(withinMs: number, why: string): void {
    this.#options.channel.send({ type: "renew" });
    this.#timer = this.#options.platform.timers.after(withinMs, () => {
      this.#refuse(
        this.#isAsked
          ? new LatticeError("unavailable", "your new credentials are not checked yet: try again")
          : new LatticeError("unauthenticated", why),
      );
    });
  }

  #refuse({ code, message }: LatticeError): void {
    const { channel } = this.#options;
    const isKnown = code === "unauthenticated";
    channel.send({ type: "refused", code: isKnown ? code : "not_ready", message });
    channel.close(isKnown ? closeCodes.unauthenticated : closeCodes.refused, code);
  }
}

/**
 * Describes why a connection cannot go on with renewed credentials, if so. A connection has one user
 * for life, and its watches are checked only when they begin.
 */
function changeBetween(before: Principal, after: Principal): string | undefined {
  if (before.id !== after.id) return "your new credentials are those of another user";
  const forWatches = ["watch", "list", "observe", "operate"] as const;
  const isKept = forWatches.every((may) => keepsPermission(before, after, may));
  return isKept ? undefined : "your grants have changed";
}
