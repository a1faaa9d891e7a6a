/** Collaborative document editing, for `client.open` and `y-websocket` clients. */
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import { documentOperation } from "../../model/readings.ts";
import type { Feature } from "../../runtime/feature.ts";
import type { NamedCall } from "../../runtime/operations.ts";
import { DocumentServer } from "./document-server.ts";
import { editingOperation, editOperation } from "./editing.ts";
import { isWriting, readRequest } from "./requests.ts";

export const documentsFeature: Feature = (runtime) => {
  const server = new DocumentServer(runtime);
  return {
    operations: {
      [documentOperation]: {
        runsOn: "key",
        serve: (call, address, origin) => server.serve(call, address, origin),
        authorize: checkEditor,
      },
      [editOperation]: editingOperation(runtime.registry),
    },
    ifUsed: {
      by: ({ definition }) => definition.documents !== undefined,
      beforeCommit: ({ draft }) => {
        draft!.hasEditors = true;
      },
    },
    onCommit: (_, entity, cause) => {
      if (cause === "takeover") return;
      server.changed(entity.name);
      if (entity.documentsIfAny !== undefined && cause === "commit") server.noteHistory(entity);
    },
    onPartition: (partition) => server.partitionEnded(partition),
  };
};

function checkEditor({ functionName, key, input }: NamedCall, principal: Principal): void {
  if (!isGranted(principal, "watch", functionName, key)) {
    throw denial(principal, "watch", functionName, key);
  }
  if (isGranted(principal, "call", functionName, key) || !isWriting(readRequest(input))) return;
  throw denial(principal, "call", functionName, key);
}
