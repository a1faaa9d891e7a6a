/** A webhook in the OpenAPI document. */
import type { Json } from "../openapi-schemas.ts";

/** @param problem the response for failures */
export function webhookPaths(name: string, problem: Json): Json {
  const anything = { "*/*": { schema: {} } };
  const common = {
    tags: [name],
    // Its own check of the request stands in for a token.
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
