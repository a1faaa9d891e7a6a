// watch.ts
import { ann } from "./client.ts";

for await (const balance of ann.watch("balance")) console.log(`ann has ${balance}`);
