/**
 * `latticework`: what both sides of a call share. Defining functions needs nothing of the grid
 * itself, so clients, nodes and tests import the same small file.
 *
 * @module
 */
export { defineFunction, type DefineFunction } from "../definition/define-function.ts";
export { defineRoutes } from "../definition/routes.ts";
export { defineWebhook } from "../definition/webhook.ts";
export { event, on } from "../definition/events.ts";
export { handler } from "../definition/handler.ts";
export { internal } from "../definition/internal.ts";
export { transaction } from "../definition/transaction.ts";
export { words } from "../definition/words.ts";
export { crdt } from "../definition/kinds.ts";
export { pipe } from "../definition/calling/pipe.ts";
export { LatticeError } from "../model/error.ts";

export type { AskHandle, AskMembers } from "../definition/calling/ask-handle.ts";
export type { AskOptions, CallOptions } from "../definition/calling/call-options.ts";
export type { ComputeOptions } from "../definition/compute-options.ts";
export type {
  Caller,
  Fail,
  FailData,
  HandlerContext,
  Log,
  QueryContext,
  RefusalCode,
  StatelessContext,
  StatelessQueryContext,
  Trace,
  Transacted,
} from "../definition/contexts.ts";
export type {
  ContextOf,
  Definition,
  FunctionParts,
  OtherParts,
  Handlers,
  PublishedBy,
  Queries,
  StatelessHandlers,
  StatelessParts,
  StatelessQueries,
} from "../definition/define-function.ts";
export type {
  Emitter,
  EntityEvent,
  EventOf,
  EventSchemas,
  EventsOptions,
  TaskOutput,
  EventType,
  EventTypes,
  Gap,
  Recipients,
  Subscription,
  SubscriptionOf,
} from "../definition/events.ts";
export type {
  AnyFunction,
  FunctionDefinition,
  Functions,
  Operation,
  IsStateless,
  Operations,
  Published,
  Stateless,
} from "../definition/function-definition.ts";
export type {
  FunctionDefaults,
  FunctionOptions,
  FunctionSettings,
  StatefulOption,
} from "../definition/function-options.ts";
export type { Handle, HandleMembers, HandleOf } from "../definition/calling/handle.ts";
export type { CheckedHandler } from "../definition/handler.ts";
export type { Internal, InternalMark } from "../definition/internal.ts";
export type { Transactional } from "../definition/transaction.ts";
export type {
  Counter,
  CounterKind,
  CounterView,
  Document,
  DocumentKind,
  DocumentPath,
  DocumentView,
  Extreme,
  ExtremeKind,
  ExtremeView,
  Flag,
  FlagKind,
  FlagView,
  Kind,
  KindName,
  List,
  ListKind,
  ListView,
  Live,
  MapKind,
  MapOf,
  MapView,
  Plain,
  RecordKind,
  RecordOf,
  RecordView,
  Register,
  RegisterKind,
  RegisterView,
  SetKind,
  SetOf,
  SetView,
  Shape,
  TableKind,
  Text,
  TextKind,
  TextView,
  ValueMap,
  ValueMapKind,
  View,
} from "../definition/kinds.ts";
export type {
  RowBound,
  RowConditions,
  RowKey,
  RowPage,
  RowRange,
  Table,
  TableView,
} from "../definition/table.ts";
export type { DocumentOptions, DocumentRule, Edit, OnEdit } from "../definition/documents.ts";
export type {
  Fields,
  IndexResult,
  InputChecks,
  Mistake,
  NameChecks,
  ValueChecks,
} from "../definition/mistakes.ts";
export type { NonValues } from "../definition/non-values.ts";
export type { AnyMigrate, Migrate } from "../definition/migration.ts";
export type { Arguments, Result } from "../definition/calling/operation-types.ts";
export type { Fitting, LastOf, Stage } from "../definition/calling/pipe.ts";
export type { Reply } from "../definition/calling/reply.ts";
export type {
  Collectable,
  Condition,
  FindOptions,
  FunctionMatches,
  FunctionSearcher,
  Group,
  GroupValue,
  Index,
  Indexable,
  IndexedValues,
  IndexValue,
  KeysOptions,
  LeftOut,
  LeftOutKey,
  Omissions,
  Match,
  Matches,
  NestedSearchOptions,
  Page,
  Paged,
  PendingPage,
  PendingTotal,
  QueryManyArguments,
  Range,
  Searcher,
  SearchOptions,
  Total,
  TotalOptions,
  Where,
} from "../definition/search.ts";
export type { Words } from "../definition/words.ts";
export type { IfUntyped, Untyped } from "../definition/untyped.ts";
export type {
  KeyResult,
  PageOptions,
  QueriesOf,
  QueryManyOptions,
  QueryName,
} from "../definition/pages.ts";
export type {
  Claiming,
  ContextHolders,
  HolderOptions,
  Holders,
  UniqueValue,
} from "../definition/unique.ts";
export type { Sender } from "../definition/calling/sender.ts";
export type { Watch, WatchRequest } from "../definition/calling/watch.ts";
export type {
  SchemaIssue,
  SchemaResult,
  StandardSchema,
} from "../definition/checks/standard-schema.ts";
export type { Acks, OwnAcks, ReaderCount, ReadFrom, WhenSplit } from "../model/acks.ts";
export type {
  KnownTasks,
  StartArguments,
  StartOptions,
  Step,
  StepOptions,
  Task,
  TaskContext,
  TaskData,
  TaskEnd,
  Tasks,
  TaskStarter,
  FailedTaskControls,
  FailedTaskReader,
  WaitOptions,
} from "../definition/tasks.ts";
export type {
  FailedTaskView,
  TaskError,
  TaskErrorCause,
  TaskView,
} from "../definition/task-view.ts";
export type {
  CalendarOptions,
  PresenceOptions,
  ScheduleOptions,
  TimerView,
} from "../definition/timers.ts";
export type {
  ReceivedWebhookRequest,
  WebhookCalls,
  WebhookContext,
  WebhookDefinition,
  WebhookHandle,
  WebhookParts,
  WebhookRequest,
} from "../definition/webhook.ts";
export type { RouteContext, RouteHandler, RoutesDefinition } from "../definition/routes.ts";
export type {
  AuthContext,
  NodeClient,
  NodeSearcher,
  QueryHandle,
} from "../definition/node-client.ts";
export type { ErrorCode, ErrorDetails, InputIssue } from "../model/error.ts";
export type { Grant, Permission, Principal } from "../model/principal.ts";
export type { Value } from "../model/value.ts";
