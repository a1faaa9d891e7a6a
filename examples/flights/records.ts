/** Reads the 20,000 US domestic flights beside this file. `README.md` names their source and terms. */
import { readFile } from "node:fs/promises";
import { gunzipSync } from "node:zlib";
import type { Flight } from "./functions.ts";

/** All records in the order of the file. */
export async function readFlights(): Promise<readonly Flight[]> {
  const packed = await readFile(new URL("flights-20k.json.gz", import.meta.url));
  const records = JSON.parse(gunzipSync(packed).toString()) as Omit<Flight, "number">[];
  return records.map((record, number) => ({ number, ...record }));
}
