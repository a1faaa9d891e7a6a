/**
 * What an operator may see of users' keys and data. `observe` alone shows counts and codes; the rest
 * follows the grants that reveal the same elsewhere. `operate` can export every key, so no name or
 * message is kept from it.
 */
import type { Registry } from "../../runtime/registry/registry.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { isGranted, type Permission, type Principal } from "../../model/principal.ts";
import type { PendingTaskView, RefusedSendView, SendView } from "../../views/views.ts";
import { showsState } from "./sends.ts";

export class Visibility {
  readonly mayOperate: boolean;
  readonly #principal: Principal;
  readonly #registry: Registry;

  constructor(principal: Principal, registry: Registry) {
    this.mayOperate = isGranted(principal, "operate");
    this.#principal = principal;
    this.#registry = registry;
  }

  /** That the key exists. */
  seesName(entity: EntityName): boolean {
    return this.mayOperate || this.#may("list", entity);
  }

  /** Its state, and the inputs of its timers and sends, which are made from it. */
  seesState(entity: EntityName): boolean {
    return this.#may("watch", entity) && showsState(this.#registry, entity);
  }

  /** What its handlers told their callers, which may quote both key and state. */
  seesMessages(entity: EntityName): boolean {
    return this.mayOperate || (this.seesName(entity) && this.seesState(entity));
  }

  /** A send without what must stay hidden. */
  send(sender: EntityName, send: SendView): SendView {
    const { id, target, operation, input, at } = send;
    return {
      id,
      target: this.seesName(target) ? target : splitEntityName(target).functionName,
      operation,
      input: this.seesState(sender) ? input : undefined,
      at,
    };
  }

  /** The same for one that was refused. */
  refusedSend(send: RefusedSendView): RefusedSendView {
    const { sender, target, code } = send;
    const message = this.seesMessages(target) ? send.message : undefined;
    return { sender, ...this.send(sender, send), code, message };
  }

  /** A task without what must stay hidden: a step is retried after an exception, so its error is one. */
  task(task: PendingTaskView): PendingTaskView {
    const { lastError } = task;
    if (lastError === undefined || this.mayOperate) return task;
    return { ...task, lastError: { code: lastError.code } };
  }

  #may(permission: Permission, entity: EntityName): boolean {
    const { functionName, key } = splitEntityName(entity);
    return isGranted(this.#principal, permission, functionName, key);
  }
}
