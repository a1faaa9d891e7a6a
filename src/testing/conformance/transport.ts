/**
 * Conformance tests for transports: Node.js and browser WebSockets, the in-memory transport and the
 * simulated network. Each supplies a `TransportSubject`, which defines how time passes and provides
 * addresses that refuse connections or never answer.
 */
import type { ConformanceCase } from "./conformance-case.ts";
import { deliveryCases } from "./transport-delivery.ts";
import { endingCases } from "./transport-endings.ts";
import { listeningCases } from "./transport-listening.ts";
import { TransportStage } from "./transport-stage.ts";
import type { TransportSubject } from "./transport-subject.ts";

/**
 * Returns the conformance tests for transports. Each test calls `make` for a fresh transport and
 * disposes of it afterwards.
 */
export function transportConformance(make: () => TransportSubject): readonly ConformanceCase[] {
  return [...deliveryCases, ...endingCases, ...listeningCases].map(({ name, run }) => ({
    name,
    async run() {
      const stage = new TransportStage(make());
      try {
        await run(stage);
      } finally {
        await stage.dispose();
      }
    },
  }));
}
