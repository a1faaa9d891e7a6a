/**
 * Decides what an operator may see of users' keys and data. The `observe` permission alone shows
 * only counts and error codes. Other data is shown only if the operator's permissions already allow
 * reading it another way. For example, `operate` allows exporting every key, so it shows all key
 * names and error messages.
 */
import type { NodeEvent } from "../../runtime/diagnostics/node-event.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { isGranted, type Permission, type Principal } from "../../model/principal.ts";
import type { TaskErrorView } from "../../views/task-views.ts";
import type { RefusedSendView, SendView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import type { NodeStatus } from "../status.ts";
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
      target: this.#nameOf(target),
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

  /** Returns a node's status without the keys that its problems name. */
  status(status: NodeStatus): NodeStatus {
    const stuck = status.stuckTransactions;
    if (stuck === undefined || this.mayOperate) return status;
    return { ...status, stuckTransactions: { ...stuck, problem: "transactions are stuck" } };
  }

  /** Returns a node event in which a hidden key is replaced by its function, and other hidden text by "". */
  event(event: NodeEvent): NodeEvent {
    if (this.mayOperate) return event;
    const messageOf = (entity: EntityName, text: string): string =>
      this.seesMessages(entity) ? text : "";
    if (event.type === "defect") return { ...event, message: "" };
    if (event.type === "outbox.failed") {
      const { sender, target, message } = event;
      const names = { sender: this.#nameOf(sender), target: this.#nameOf(target) };
      // The id of the call contains its sender's name.
      const call = this.seesName(sender) ? event.call : "";
      return { ...event, ...names, call, message: messageOf(target, message) };
    }
    if (event.type === "timer.failed") {
      const { entity, id, message } = event;
      const texts = { id: this.seesState(entity) ? id : "", message: messageOf(entity, message) };
      return { ...event, ...texts, entity: this.#nameOf(entity) };
    }
    if ("entity" in event) return { ...event, entity: this.#nameOf(event.entity) };
    if ("entities" in event)
      return { ...event, entities: event.entities.map((entity) => this.#nameOf(entity)) };
    return event;
  }

  #nameOf(entity: EntityName): string {
    return this.seesName(entity) ? entity : splitEntityName(entity).functionName;
  }

  #may(permission: Permission, entity: EntityName): boolean {
    const { functionName, key } = splitEntityName(entity);
    return isGranted(this.#principal, permission, functionName, key);
  }
}
