/** The addresses of the nodes, which both the web server and browsers use. */
export const nodes = (process.env["NODE_URLS"] ?? "ws://127.0.0.1:7400").split(/\s*,\s*/);
