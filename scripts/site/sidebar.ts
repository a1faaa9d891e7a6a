/** The site's sidebar is the manual's index, so that a new page is listed in one place only. */
import path from "node:path";

interface SidebarGroup {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: readonly { readonly text: string; readonly link: string }[];
}

/** Each heading of the index becomes a group, with the pages that are listed under it. */
export function sidebarOf(index: string): SidebarGroup[] {
  const sections = index.split(/^##+ /m).slice(1);
  return sections.map((section, position) => ({
    text: section.slice(0, section.indexOf("\n")),
    collapsed: position > 1,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text = "", target = ""]) => ({
      text: text.replaceAll("`", ""),
      link: path.posix.join("/docs", target),
    })),
  }));
}
