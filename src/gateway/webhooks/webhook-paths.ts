/** Builds a webhook's entry in the OpenAPI document. */
import type { Json } from "../openapi-schemas.ts";

/** Returns the OpenAPI paths of one webhook. @param problem the response for failures */
export function webhookPaths(name: string, problem: Json): Json {
  const anything = { "*/*": { schema: {} } };
  const common = {
    tags: [name],
    // A webhook verifies requests itself, so it needs no token.
    security: [],
    responses: {
      "2XX": { description: "What the webhook answers", content: anything },
      default: problem,
    },
  };
  return {
    [`/webhooks/${name}`]: {
      post: { ...common, operationId: name, requestBody: { content: anything } },
      get: { ...common, operationId: `${name}.get` },
    },
  };
}
