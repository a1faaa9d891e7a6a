// page.tsx
import { createRoot } from "react-dom/client";
import { Answer } from "./answer.tsx";
import { Cart } from "./cart.tsx";
import { client } from "./client.ts";
import { ClientProvider } from "./hooks.ts";

// With `?ask=` it shows an answer, which the address then remembers.
const prompt = new URLSearchParams(location.search).get("ask");
if (prompt !== null && location.hash === "") {
  location.hash = await client.get("chat", "ann").ask(prompt);
}
createRoot(document.querySelector("main")!).render(
  <ClientProvider client={client}>
    {prompt === null ? <Cart id="ann" /> : <Answer chatId="ann" id={location.hash.slice(1)} />}
  </ClientProvider>,
);
