/**
 * Decides what an operator may see of users' keys and data. The `observe` permission alone shows
 * only counts and error codes. Other data is shown only if the operator's permissions already allow
 * reading it another way. For example, `operate` allows exporting every key, so it shows all key
 * names and error messages.
 */
import type { Registry } from "../../runtime/registry/registry.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { isGranted, type Permission, type Principal } from "../../model/principal.ts";
import type { TaskErrorView } from "../../views/task-views.ts";
import type { RefusedSendView, SendView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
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

  /** Whether the operator may learn that the key exists. */
  seesName(entity: EntityName): boolean {
    return this.mayOperate || this.#may("list", entity);
  }

  /** Names a key in a message, or only its function if the operator may not see the name. */
  describe(entity: EntityName): string {
    return this.seesName(entity)
      ? printable(entity)
      : `a key of ${splitEntityName(entity).functionName}`;
  }

  /**
   * Whether the operator may see the key's state, and the inputs of its timers and sends, which
   * derive from the state.
   */
  seesState(entity: EntityName): boolean {
    return this.#may("watch", entity) && showsState(this.#registry, entity);
  }

  /**
   * Whether the operator may see the error messages of the key's handlers, which may quote both key
   * and state.
   */
  seesMessages(entity: EntityName): boolean {
    return this.mayOperate || (this.seesName(entity) && this.seesState(entity));
  }

  /** Returns a send without the details that the operator may not see. */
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

  /** Returns a refused send without the details that the operator may not see. */
  refusedSend(send: RefusedSendView): RefusedSendView {
    const { sender, target, code } = send;
    const message = this.seesMessages(target) ? send.message : undefined;
    return { sender, ...this.send(sender, send), code, message };
  }

  /**
   * Removes the message of a task's error unless the principal has the `operate` permission. The
   * message comes from an exception, so it may contain sensitive data.
   */
  taskError(error: TaskErrorView | undefined): TaskErrorView | undefined {
    return error === undefined || this.mayOperate ? error : { code: error.code };
  }

  #may(permission: Permission, entity: EntityName): boolean {
    const { functionName, key } = splitEntityName(entity);
    return isGranted(this.#principal, permission, functionName, key);
  }
}
