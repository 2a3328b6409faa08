/** @import { Page } from "../types.js" */
import { h } from "../ui.js";
import { countUnacknowledged } from "../views/alarms.js";
import { VIEWS } from "./views.js";

/** @param {Page} page */
export function Nav(page) {
  const { state, go } = page, open = countUnacknowledged(page);
  return h("nav", { "aria-label": "Views" },
    h("svg.mark", { viewBox: "0 0 30 30", "aria-hidden": "true" },
      h("rect", { width: 30, height: 30, rx: 8, fill: "var(--accent)" }),
      h("path", { d: "M8 9h14v3H8zM8 14h10v3H8zM8 19h14v3H8z", fill: "var(--card)" })),
    Object.entries(VIEWS).map(([view, [name, path]]) =>
      h("button", { class: view === state.view && "on", "aria-current": view === state.view && "page",
        onclick: () => {
          go({ view, menu: null });
          document.getElementById("page")?.scrollTo(0, 0); // on phones, all views share it
        } },
        h("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: path })), name,
        view === "alarms" && open > 0 && h("em", { title: "unacknowledged active alarms" }, open))
    ));
}
