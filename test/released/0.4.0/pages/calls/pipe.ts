// pipe.ts
import { pipe } from "latticework";
import { client } from "./client.ts";

const [ann, bob] = [client.get("account", "ann"), client.get("account", "bob")];
const move = pipe(ann.withdraw, bob.deposit); // withdraw returns the amount
await move(4);
