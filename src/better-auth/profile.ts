/** What functions may know of a user. */
import { hashOf, plainName, textOf, type Row, type Table } from "./rows.ts";

/** A user of Better Auth, without any secret. */
export type AuthUser = {
  readonly id: string;
  readonly name: string;
  readonly email: string;
  /** Whether the user has proved to own the address. */
  readonly emailVerified: boolean;
};

export const profileFields = ["name", "email", "emailVerified"];

/** Returns `null` if the row is no user's. One of 0.6.0 does not say so, and is known by its fields. */
export function profileOf({ profile }: Table, row: Row): AuthUser | null {
  if (profile === null) return null;
  const named = (key: string) => Object.keys(row).find((own) => plainName(own) === plainName(key));
  const [name, email, verified] = profile ?? profileFields.map(named);
  if (name === undefined || email === undefined || verified === undefined) return null;
  const text = (field: string): string => textOf(row[field] ?? "");
  const emailVerified = text(verified) === "true";
  return { id: text("id"), name: text(name), email: text(email), emailVerified };
}

/** The index holds these two for each user, whatever the table and its fields are called. */
export const idMark = (id: string): string => hashOf("id", id);
export const emailMark = (email: string): string => hashOf("email", email.toLowerCase());
