// chat.ts
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

createServer(async (request, response) => {
  console.log(await text(request));
  response.end();
}).listen(8080, "127.0.0.1", () => console.log("listening at http://127.0.0.1:8080"));
