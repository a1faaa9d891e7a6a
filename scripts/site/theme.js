/** The default theme of VitePress, with a component that draws diagrams in the browser. */
import { useData } from "vitepress";
import theme from "vitepress/theme-without-fonts";
import { h, onMounted, ref, watch } from "vue";
import "./theme.css";

let drawnCount = 0;

const MermaidDiagram = {
  props: { source: String },
  setup(props) {
    const { isDark } = useData();
    const drawing = ref("");
    async function draw() {
      const { default: mermaid } = await import("mermaid");
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? "dark" : "neutral" });
      const id = `diagram-${drawnCount++}`;
      drawing.value = (await mermaid.render(id, decodeURIComponent(props.source))).svg;
    }
    onMounted(() => watch(isDark, draw, { immediate: true }));
    return () => h("div", { class: "diagram", innerHTML: drawing.value });
  },
};

export default {
  extends: theme,
  enhanceApp({ app }) {
    app.component("MermaidDiagram", MermaidDiagram);
  },
};
