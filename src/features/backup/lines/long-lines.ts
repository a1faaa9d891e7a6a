/**
 * Writes and parses the line of a large key a slice at a time. `JSON.parse` or `JSON.stringify` of a
 * full table would block the node for seconds, and its text might not fit in the heap. The lines
 * mean what `state-lines.ts` says.
 */
import { decodeBase64, encodeBase64 } from "../../../codec/base64.ts";
import { checkJsonNumbers } from "../../../codec/json-numbers.ts";
import { decodeUtf8, utf8Length } from "../../../codec/utf8.ts";
import { valueFromJson, valueToJson } from "../../../codec/value-json.ts";
import { containerBounds } from "../../../model/value-check.ts";
import type { AnyEntry, ImageEntry, StateRow } from "../state-entry.ts";
import { batchesOf } from "../table-rows.ts";
import { noBytes } from "../../../model/empty.ts";
import type { Value } from "../../../model/value.ts";
import { letOthersRun } from "../../../platform/pause.ts";
import type { Platform } from "../../../platform/platform.ts";
import { LongFields, type LongField } from "./long-fields.ts";
import { entryOf, lineOf, parsedJson } from "./state-lines.ts";

/** The characters or bytes that are handled in one go. Base64 needs a multiple of 3 and of 4. */
const sliceLength = 192 * 1024;
export const imageStart = '"image":{"$bytes":"';
const quote = 0x22;

type Pacing = Pick<Platform, "timers">;

/** Whether an entry's line may be too long to be made in one go. */
export function isLong(entry: AnyEntry): boolean {
  return "image" in entry ? entry.image.length > sliceLength : entry.rows !== undefined;
}

/** Yields an entry's line in slices, without a line break. */
export async function* slicesOf(entry: AnyEntry, platform: Pacing): AsyncGenerator<string, void> {
  if ("image" in entry) return yield* imageSlices(entry, platform);
  const { rows = {}, ...rest } = entry;
  yield `${lineOf(rest).slice(0, -1)},"rows":{`;
  for (const [index, [name, table]] of Object.entries(rows).entries()) {
    yield `${index === 0 ? "" : ","}${JSON.stringify(name)}:[`;
    let comma = "";
    for await (const batch of batchesOf(table, platform)) {
      yield comma + JSON.stringify(valueToJson(batch)).slice(1, -1);
      comma = ",";
    }
    yield "]";
  }
  yield "}}";
}

async function* imageSlices(entry: ImageEntry, platform: Pacing): AsyncGenerator<string, void> {
  const line = lineOf({ ...entry, image: noBytes });
  const start = line.indexOf(imageStart) + imageStart.length;
  yield line.slice(0, start);
  for (let at = 0; at < entry.image.length; at += sliceLength) {
    yield encodeBase64(entry.image.subarray(at, at + sliceLength));
    await letOthersRun(platform);
  }
  yield line.slice(start);
}

/**
 * Parses a line of any length. The rows of a long table are parsed only as they are iterated.
 * @param line valid UTF-8
 * @param isTable says whether a function declares a field as a table
 * @throws LatticeError `invalid_argument`, also from iterating the rows
 */
export async function readEntry(
  line: Uint8Array,
  platform: Pacing,
  isTable: (functionName: string, field: string) => boolean = () => false,
): Promise<AnyEntry> {
  if (line.length <= sliceLength) return entryOf(decodeUtf8(line, 0, line.length));
  const image = await readImage(line, platform);
  if (image !== undefined) return image;
  const fields = new LongFields(line, sliceLength);
  while (fields.scanMore()) await letOthersRun(platform);
  const outline = entryOf(fields.emptied(fields.found));
  if (fields.found.length === 0) return outline;
  const tables = fields.found.filter(({ parent, name }) => {
    if (parent !== "state") return parent === "rows";
    return (
      "state" in outline && outline.rows?.[name] === undefined && isTable(outline.function, name)
    );
  });
  const entry = entryOf(fields.emptied(tables));
  if ("image" in entry || tables.length === 0) return entry;
  const state = new Map(Object.entries(entry.state));
  for (const { parent, name } of tables) if (parent === "state") state.delete(name);
  const rows = Object.fromEntries(tables.map((table) => [table.name, rowsIn(fields, table)]));
  return { ...entry, state: Object.fromEntries(state), rows: { ...entry.rows, ...rows } };
}

/** Parses the items of a long field. The import checks that they are rows. */
function* rowsIn(fields: LongFields, table: LongField): Generator<StateRow> {
  for (const slice of fields.slicesOf(table)) {
    const json = parsedJson(slice) as object;
    checkJsonNumbers(slice);
    const items: unknown = Array.isArray(json) ? json : Object.entries(json);
    yield* valueFromJson(items, `rows.${table.name}`, containerBounds) as Value & StateRow[];
  }
}

/** Parses a line as a backup writes it. Returns `undefined` for any other line. */
async function readImage(line: Uint8Array, platform: Pacing): Promise<AnyEntry | undefined> {
  const start = /^\{"function":"[^"]*","key":"(?:[^"\\]|\\.){0,4096}","image":\{"\$bytes":"/.exec(
    decodeUtf8(line, 0, sliceLength),
  )?.[0];
  if (start === undefined) return undefined;
  const from = utf8Length(start);
  const to = line.indexOf(quote, from);
  if (to < 0) return undefined;
  const image = new Uint8Array(Math.ceil((to - from) / 4) * 3);
  let length = 0;
  for (let at = from; at < to; at += sliceLength) {
    const bytes = decodeBase64(decodeUtf8(line, at, Math.min(to, at + sliceLength)));
    if (bytes === undefined) return undefined;
    image.set(bytes, length);
    length += bytes.length;
    await letOthersRun(platform);
  }
  const entry = entryOf(start + decodeUtf8(line, to, line.length));
  return { ...entry, image: image.subarray(0, length) };
}
