/** The page that shows each node's load and round-trip times, and lets operators drain a node. */
import { useState } from "preact/hooks";
import { nodeRow, roundTripRows, storageRows } from "../../views/rows.ts";
import type { NodeView } from "../../views/views.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { stateCell } from "../parts/marks.tsx";
import { Failure, Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { pathOf, problemOf, request, type Problem } from "../requests.ts";
import { useView } from "../use-polled.ts";

export function NodesPage({ visitor }: PageProps) {
  const [problem, setProblem] = useState<Problem>();
  const drain = (node: string, nodes: readonly NodeView[]): void => {
    const isLast = !nodes.some((other) => other.node !== node && mayDrain(other));
    const outcome = isLast
      ? "No other node can take over. All data that is not on disk will be lost."
      : "It will hand its keys over to the other nodes and shut down.";
    if (!confirm(`Drain ${node}? ${outcome}`)) return;
    setProblem(undefined);
    request(pathOf("admin", "drain", node), { method: "POST" }).catch((error: unknown) =>
      setProblem(problemOf(error)),
    );
  };
  return (
    <Shown asked={useView("nodes")}>
      {(view) => (
        <>
          {problem && <Failure problem={problem} />}
          <Card title="Load">
            <Table
              label="Nodes"
              by="node"
              rows={view.nodes.map((node) => ({
                ...nodeRow(node),
                ...(visitor.mayOperate && { action: node.node }),
              }))}
              cells={{
                state: stateCell,
                action: (node, index) =>
                  mayDrain(view.nodes[index]!) && (
                    <button aria-label={`Drain ${node}`} onClick={() => drain(node, view.nodes)}>
                      Drain
                    </button>
                  ),
              }}
            />
          </Card>
          <Card title="Memory and disk">
            <Table label="Memory and disk" by="node" rows={storageRows(view.nodes)} />
            <p class="quiet">
              Keys in use are awake, and idle keys are packed in memory. With{" "}
              <code>--cold-keys</code>, they move to disk when memory is tight.
            </p>
          </Card>
          <Card title="Round trips">
            <Table label="Round trips" rows={roundTripRows(view)} />
            <p class="quiet">
              Measured along the same path as calls, so a busy node shows longer times.
            </p>
          </Card>
          <Elsewhere words={["nodes"]} path="admin/nodes" />
        </>
      )}
    </Shown>
  );
}

function mayDrain({ state }: NodeView): boolean {
  return state === "alive" || state === "resting";
}
