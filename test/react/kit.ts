/** All that depends on the version of React. `stage.ts` bundles this file once for each. */
import * as React from "react";

/** React 18 has none. */
export const { Activity } = React;
export { createElement, lazy, StrictMode, Suspense, useEffect, version } from "react";
export { flushSync } from "react-dom";
export { createRoot, hydrateRoot } from "react-dom/client";
export { renderToString } from "react-dom/server";
export { createHooks } from "../../src/entry/react.ts";
