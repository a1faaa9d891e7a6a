/** Connects, and shows the tracker or the sign-in form. */
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./app.tsx";
import { ClientProvider } from "./lattice.ts";
import { connectClient, session } from "./session.ts";
import { SignIn } from "./sign-in.tsx";

const root = createRoot(document.querySelector("#root")!);
root.render(<p className="notice loading">Connecting…</p>);

const client = await connectClient();
root.render(
  <StrictMode>
    <ClientProvider client={client}>
      {session ? <App username={session.username} /> : <SignIn />}
    </ClientProvider>
  </StrictMode>,
);
