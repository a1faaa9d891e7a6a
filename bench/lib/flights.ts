/** The job of `npm start`: 20,000 real flights, the same for every store. */
import type { Flight } from "../../examples/flights/functions.ts";
import { readFlights } from "../../examples/flights/records.ts";
import type { Caller } from "./subject.ts";

export interface FlightStore {
  /** Counts a flight at its origin, its destination and its route. */
  fly(flight: Flight): Promise<unknown>;
  arrivalsAt(airport: string): Promise<number>;
}

/** Returns a caller whose calls replay the flights in order, again and again. */
export async function flying(store: FlightStore): Promise<Caller> {
  const flights = await readFlights();
  const arrivals = new Map<string, number>();
  let flownCount = 0;
  return {
    call() {
      const flight = flights[flownCount++ % flights.length]!;
      arrivals.set(flight.destination, (arrivals.get(flight.destination) ?? 0) + 1);
      return store.fly(flight);
    },
    async check() {
      for (const [airport, count] of arrivals) {
        const counted = await store.arrivalsAt(airport);
        if (counted !== count) throw new Error(`${airport} has ${counted} arrivals, not ${count}`);
      }
    },
  };
}
