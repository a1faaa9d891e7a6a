// write.ts
import type { Client } from "latticework/client";
import type { Functions } from "./functions.ts";

export async function write(client: Client<Functions>) {
  const note = await client.open("note", "letter");
  const { body, tags } = note.state; // a Y.Text and a Y.Array
  body.observe(() => console.log(body.toString()));
  note.awareness.setLocalStateField("user", { name: "Ann" });

  body.insert(0, "Best wishes"); // shown at once, and sent in the background
  tags.push(["draft"]);
  await note.saved();
  return note;
}
