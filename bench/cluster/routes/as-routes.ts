/** The application as a file for `latticework start`. */
import { defineRoutes, type RouteContext } from "latticework";
import { counter, createApp } from "./app.ts";

const app = createApp<RouteContext>((ctx, key) => ctx.get(counter, key));

export const functions = { counter, api: defineRoutes(app.fetch) };
