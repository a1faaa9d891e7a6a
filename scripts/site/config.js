/** The settings of VitePress. They make it read Markdown as GitHub does. */
import sidebar from "./sidebar.json";

/** The anchor that GitHub derives from a heading. */
function slugify(heading) {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, "")
    .replaceAll(" ", "-");
}

function adaptRenderer({ renderer: { rules } }) {
  // Vue would evaluate whatever stands between double braces.
  for (const name of ["text", "code_inline"]) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll("{", "&#123;");
  }
  const { fence } = rules;
  rules.fence = (tokens, index, ...rest) => {
    const { info, content } = tokens[index];
    // The highlighter has no grammar for Caddy, whose files look much like those of nginx.
    if (info === "caddyfile") tokens[index].info = "nginx";
    if (info !== "mermaid") return fence(tokens, index, ...rest);
    return `<MermaidDiagram source="${encodeURIComponent(content)}" />`;
  };
}

export default {
  title: "Latticework",
  description: "A peer-to-peer in-memory data grid for functions",
  outDir: "../../../site",
  head: [["link", { rel: "icon", href: "data:," }]],
  // Without this, each page would repeat the sidebar and the list of all pages.
  metaChunk: true,
  ignoreDeadLinks: "localhostLinks",
  markdown: {
    anchor: { slugify },
    attrs: { disable: true },
    linkify: false,
    config: adaptRenderer,
  },
  // Mermaid and the search index are large, and are loaded only when they are needed.
  vite: { build: { chunkSizeWarningLimit: 4096 } },
  themeConfig: {
    nav: [
      { text: "Guide", link: "/docs/guide/1-state" },
      { text: "Manual", link: "/docs/" },
      { text: "Examples", link: "/examples/" },
      { text: "API", link: "/docs/api/" },
      { text: "Changelog", link: "/CHANGELOG" },
    ],
    sidebar,
    outline: [2, 3],
    search: {
      provider: "local",
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            // The manual explains a subject, so it ranks above pages that only mention it.
            boostDocument: (id) => (/^\/(docs\/api\/|CHANGELOG)/.test(id) ? 0.2 : 1),
          },
        },
      },
    },
  },
};
