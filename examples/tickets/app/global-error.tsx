/** Replaces the layout if that fails, as it does when it cannot ask the nodes who is signed in. */
"use client";
import Failure from "./error";
import "./style.css";

export default function LayoutFailure() {
  return (
    <html lang="en">
      <body>
        <main>
          <Failure />
        </main>
      </body>
    </html>
  );
}
