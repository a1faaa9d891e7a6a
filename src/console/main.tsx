/**
 * The console's entry point. It identifies the visitor, then shows the pages or asks for a token.
 */
import { render } from "preact";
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
  if (visitor !== undefined && "id" in visitor) return <Frame key={visitor.id} visitor={visitor} />;
  return (
    <main class="door">
      <h1>Latticework</h1>
      <Shown asked={asked}>{() => <SignIn refusal={visitor?.refusal ?? ""} />}</Shown>
    </main>
  );
}

render(<Console />, document.body);
