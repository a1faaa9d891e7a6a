/**
 * Codecs built from small pieces. One description serves both directions, so that writing and
 * reading cannot diverge, and the types require a description for every field. Codecs on the hot
 * path are written by hand instead (`call-codec.ts`, and batches and commits in `replication-fields.ts`).
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import { fitsUtf8 } from "../../codec/utf8.ts";
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import type { ReceiverNames, SenderNames } from "./link-names.ts";

/** The state used to encode a connection's outgoing messages. */
export interface Outgoing {
  readonly bytes: ByteWriter;
  readonly names: SenderNames;
}

/** The state used to decode a connection's incoming messages. */
export interface Incoming {
  readonly bytes: ByteReader;
  readonly names: ReceiverNames;
  /**
   * The id of the client's principal, which overrides any that its calls claim; `undefined` between
   * nodes.
   */
  principal: string | undefined;
}

export interface Field<T> {
  /**
   * The smallest encoded size of a value. The decoder uses it to reject a list whose stated length
   * cannot fit in the remaining bytes, so it must be at least 1 for list items.
   */
  readonly bytesMin: number;
  write(to: Outgoing, value: T): void;
  /** Decodes one value. @throws MalformedBytes if the bytes are invalid */
  read(from: Incoming): T;
}

/** An integer of 0 … 2^53 − 1. */
export const varint: Field<number> = {
  bytesMin: 1,
  write(to, value) {
    to.bytes.varint(value);
  },
  read(from) {
    return from.bytes.varint();
  },
};

/** A duration: rounded up to whole milliseconds, never negative. */
export const milliseconds: Field<number> = {
  bytesMin: 1,
  write(to, value) {
    to.bytes.varint(Math.max(0, Math.ceil(value)));
  },
  read(from) {
    return from.bytes.varint();
  },
};

/** The codec of any number, as an 8-byte double. */
export const float: Field<number> = {
  bytesMin: 8,
  write(to, value) {
    to.bytes.f64(value);
  },
  read(from) {
    return from.bytes.f64();
  },
};

export const bool: Field<boolean> = {
  bytesMin: 1,
  write(to, value) {
    to.bytes.u8(value ? 1 : 0);
  },
  read(from) {
    const value = from.bytes.u8();
    if (value > 1) throw new MalformedBytes("has a flag that is neither 0 nor 1");
    return value === 1;
  },
};

/**
 * The codec of a string that repeats on a link, which is sent once and then as a number
 * (`link-names.ts`).
 */
export const name: Field<string> = {
  bytesMin: 1,
  write(to, value) {
    to.names.write(to.bytes, value);
  },
  read(from) {
    return from.names.read(from.bytes);
  },
};

/** A byte string; reading returns a view into the frame. */
export const view: Field<Uint8Array> = {
  bytesMin: 1,
  write(to, value) {
    to.bytes.bytes(value);
  },
  read(from) {
    return from.bytes.bytes();
  },
};

/** A string of at most `bytesMax` bytes; writing a longer one throws `invalid_argument`. */
export function text(bytesMax: number): Field<string> {
  return {
    bytesMin: 1,
    write(to, value) {
      if (!fitsUtf8(value, bytesMax)) {
        const start = JSON.stringify(value.slice(0, 32));
        const problem = `the string ${start}… is longer than ${bytesMax} bytes`;
        throw new LatticeError("invalid_argument", problem);
      }
      to.bytes.string(value);
    },
    read(from) {
      return from.bytes.string(bytesMax);
    },
  };
}

const proseLengthMax = 2_000;

/**
 * A codec for human-readable text, which truncates it to 2,000 characters instead of rejecting it.
 */
export const prose: Field<string> = {
  bytesMin: 1,
  write(to, value) {
    to.bytes.string(
      value.length <= proseLengthMax ? value : `${value.slice(0, proseLengthMax - 1)}…`,
    );
  },
  read(from) {
    return from.bytes.string(proseLengthMax * 3);
  },
};

/**
 * A codec for one of a fixed list of strings, encoded as its index. Only append to the list; never
 * reorder it.
 */
export function oneOf<T extends string>(values: readonly T[]): Field<T> {
  return {
    bytesMin: 1,
    write(to, value) {
      const index = values.indexOf(value);
      if (index < 0) assert(false, `${value} has no number on the wire`);
      to.bytes.u8(index);
    },
    read(from) {
      const value = values[from.bytes.u8()];
      if (value === undefined) throw new MalformedBytes("has an unknown choice");
      return value;
    },
  };
}

export function list<T>(item: Field<T>, countMax: number): Field<readonly T[]> {
  return {
    bytesMin: 1,
    write(to, values) {
      if (values.length > countMax) {
        const problem = `a list of ${values.length} items, at most ${countMax}`;
        throw new LatticeError("too_large", problem);
      }
      to.bytes.varint(values.length);
      for (const value of values) item.write(to, value);
    },
    read(from) {
      const count = from.bytes.count(countMax, item.bytesMin);
      const values: T[] = [];
      for (let index = 0; index < count; index += 1) values.push(item.read(from));
      return values;
    },
  };
}

/** Wraps a codec so that the value may be `undefined`. */
export function optional<T>(of: Field<T>): Field<T | undefined> {
  return {
    bytesMin: 1,
    write(to, value) {
      bool.write(to, value !== undefined);
      if (value !== undefined) of.write(to, value);
    },
    read(from) {
      return bool.read(from) ? of.read(from) : undefined;
    },
  };
}

/** The codec of a property that may be missing, as opposed to present and `undefined`. */
export interface Absent<T> {
  readonly absent: Field<T | undefined>;
}

export function absent<T>(of: Field<T>): Absent<T> {
  return { absent: optional(of) };
}

/** The codec of every property of `T`, in the order on the wire. */
export type FieldsOf<T> = {
  readonly [K in keyof T]-?: object extends Pick<T, K>
    ? Absent<Exclude<T[K], undefined>>
    : Field<T[K]>;
};

export function struct<T extends object>(fields: FieldsOf<T>): Field<T> {
  return compile<T>(fields, undefined);
}

/** One member of a union: its number on the wire and its fields, except `type`. */
export interface Variant<M extends { readonly type: string }> {
  readonly code: number;
  readonly fields: FieldsOf<Omit<M, "type">>;
}

/** One member of a union, with a codec that is written by hand. */
interface CodedVariant<M> {
  readonly code: number;
  readonly field: Field<M>;
}

type Variants<M extends { readonly type: string }> = {
  readonly [K in M["type"]]:
    Variant<Extract<M, { readonly type: K }>> | CodedVariant<Extract<M, { readonly type: K }>>;
};

/**
 * A codec for a union discriminated by `type`, encoded as a tag byte followed by the member's
 * fields.
 */
export function union<M extends { readonly type: string }>(variants: Variants<M>): Field<M> {
  const byCode: (Field<M> | undefined)[] = [];
  const byType = new Map<string, CodedVariant<M>>();
  // The mapped type is lost when its entries are listed.
  const entries = Object.entries(
    variants as unknown as Record<string, Variant<M> | CodedVariant<M>>,
  );
  for (const [type, variant] of entries) {
    const { code } = variant;
    assert(byCode[code] === undefined, `two members of a union have the number ${code}`);
    const field = "field" in variant ? variant.field : compile<M>(variant.fields, type);
    byCode[code] = field;
    byType.set(type, { code, field });
  }
  return {
    bytesMin: 1,
    write(to, value) {
      const variant = byType.get(value.type);
      if (variant === undefined) assert(false, `${value.type} has no number on the wire`);
      to.bytes.u8(variant.code);
      variant.field.write(to, value);
    },
    read(from) {
      const code = from.bytes.u8();
      const field = byCode[code];
      if (field === undefined) throw new MalformedBytes(`has the unknown kind ${code}`);
      return field.read(from);
    },
  };
}

type Properties = Record<string, unknown>;

/**
 * Builds an object's codec from the codecs of its fields. If `type` is given, decoded objects get
 * it as their first property.
 */
export function compile<T extends object>(fields: object, type: string | undefined): Field<T> {
  const keys = Object.keys(fields);
  const optionals = Object.values(fields).map((field: object) => "absent" in field);
  const codecs = Object.values(fields).map((field: Field<unknown> | Absent<unknown>) =>
    "absent" in field ? field.absent : field,
  );
  let bytesMin = 0;
  for (const codec of codecs) bytesMin += codec.bytesMin;
  return {
    bytesMin: Math.max(1, bytesMin),
    write(to, value) {
      for (let index = 0; index < keys.length; index += 1) {
        codecs[index]!.write(to, (value as Properties)[keys[index]!]);
      }
    },
    read(from) {
      const value: Properties = type === undefined ? {} : { type };
      for (let index = 0; index < keys.length; index += 1) {
        const property = codecs[index]!.read(from);
        if (property !== undefined || !optionals[index]!) value[keys[index]!] = property;
      }
      return value as T;
    },
  };
}
