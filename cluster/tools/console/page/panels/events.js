/** @import { Page } from "../types.js" */
import { clock } from "../format.js";
import { h } from "../ui.js";
import { news } from "../words.js";

const SHOWN = 14;

/** The last events, in words. @param {Page} page */
export function Events({ run, frame, time }) {
  const past = news(run).filter(([at]) => at <= time).reverse();
  return h("section", h("h2", "Events"),
    past.length
      ? h("ol.events", past.slice(0, SHOWN).map(([at, level, who, text]) =>
        h("li", { key: `${at} ${who} ${text}`, class: level }, h("time", clock(at, run.about.starts)), h("i"), h("p", who, " ", h("span.quiet", text)))))
      : h("p.quiet", frame.gap ? "No events arrive while the VRM is not responding." : "No events so far."));
}
