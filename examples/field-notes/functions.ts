/** Notes that merge, and sightings that get a number each. */
import { crdt, defineFunction } from "latticework";

const survey = defineFunction({
  state: { notes: crdt.text(), sightings: crdt.list<string>() },
  acks: "durable",
  documents: { read: true, write: true },
  onEdit: ({ fields }) => !fields.includes("sightings") || "Sightings are reported by a call.",
  handlers: {
    report({ state: { sightings } }, species: string) {
      sightings.push(`${sightings.length + 1}. ${species}`);
    },
  },
});

export const functions = { survey };
export type Functions = typeof functions;
