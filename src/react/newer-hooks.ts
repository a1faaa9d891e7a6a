/**
 * The hooks that came with React 18. They are read from the module object, because importing them
 * by name from an older React would fail before we could say why.
 */
import * as React from "react";
import { LatticeError } from "../model/error.ts";

export const { useInsertionEffect, useSyncExternalStore } = React;

/** @throws LatticeError `failed_precondition` if the installed React lacks these hooks */
export function checkReact(): void {
  if (typeof useSyncExternalStore === "function") return;
  // The React of server components lacks even the old hooks.
  if (!("useEffect" in React))
    throw new LatticeError(
      "failed_precondition",
      'begin the file that calls createHooks with "use client"',
    );
  throw new LatticeError(
    "failed_precondition",
    `latticework/react needs React 18 or later, and this is ${React.version}: upgrade React, or ` +
      "use latticework/stores",
  );
}
