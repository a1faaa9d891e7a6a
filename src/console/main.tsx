/**
 * The console's entry point. It identifies the visitor, then shows the pages or asks for a token.
 * A visitor who is admitted without a token, such as a guest, can still choose to sign in.
 */
import { render } from "preact";
import { useState } from "preact/hooks";
import "uplot/dist/uPlot.min.css";
import type { Visitor } from "../views/views.ts";
import "./console.css";
import "./tasks.css";
import { Frame } from "./frame.tsx";
import { Shown } from "./parts/shown.tsx";
import { SignIn } from "./sign-in.tsx";
import { seldomMs, usePolled } from "./use-polled.ts";

function Console() {
  // The visitor is polled because credentials expire and grants change.
  const asked = usePolled<Visitor>("console/visitor", seldomMs);
  const visitor = asked.value;
  const [isSigningIn, setSigningIn] = useState(false);
  const isAdmitted = visitor !== undefined && "id" in visitor;
  if (isAdmitted && !isSigningIn)
    return <Frame key={visitor.id} visitor={visitor} signIn={() => setSigningIn(true)} />;
  const refusal = isAdmitted ? undefined : visitor?.refusal;
  return (
    <main class="door">
      <h1>Latticework</h1>
      <Shown asked={asked}>{() => <SignIn refusal={refusal} />}</Shown>
    </main>
  );
}

render(<Console />, document.body);
