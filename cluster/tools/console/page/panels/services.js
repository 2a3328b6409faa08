/**
 * Services of the datacenter: those that do not answer all their users come first, with the cause.
 * @import { Run } from "../run.js"
 * @import { Service } from "../rows.js"
 * @import { Page } from "../types.js"
 */
import { number, seconds } from "../format.js";
import { isOver } from "../past.js";
import { h } from "../ui.js";

/** Services that are listed at first, and VMs that each names. */
const SHOWN = 6, NAMED = 3;
/** States with their signs, the worst first. @type {{ [state: string]: string }} */
const SIGNS = { down: "silent", "partly down": "waits", degraded: "boots", unknown: "off", up: "" };
const ORDER = Object.keys(SIGNS);

/** States of all services at `time`, the worst first. @param {Run} run @param {number} time @returns {Service[]} */
export const servicesAt = ({ about }, time) =>
  (about.services ?? []).filter((/** @type {Service} */ { began, ended }) => began <= time && !isOver(ended, time))
    .sort((/** @type {Service} */ a, /** @type {Service} */ b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));

/** Whether all users have answers. @param {Service} service */
export const answers = ({ state }) => state === "up" || state === "degraded";

/** @param {Page} page */
export function Services({ run, time, state, go }) {
  const all = servicesAt(run, time), others = all.filter((each) => each.state !== "up"), whole = state.services === "all",
    shown = whole ? all : others.slice(0, SHOWN), down = all.filter((each) => !answers(each) && each.state !== "unknown"), rest = all.length - shown.length;
  if (!all.length) return null;
  const one = all.length === 1 ? all[0].name : "", title = down.length
    ? `${one || `${number(down.length)} of ${number(all.length)} services`} ${down.length === 1 ? "is" : "are"} down`
    : others.length ? one || `${number(all.length)} services` : one ? `${one} answers` : `All ${number(all.length)} services answer`;
  return h("section", h("h2", title),
    h("div.list", shown.map(({ name, state, since, reason, silent }) => {
      const [[vm = "", host = ""] = []] = silent;
      return h("button.item", { key: name, title: name, onclick: () => vm && go({ vm, host: host || null }) },
        h("b", h("i.sign", { class: SIGNS[state] }), ` ${name}`), h("span.push", { class: down.some((each) => each.name === name) && "bad" }, state === "up" ? "up" : `${state} for ${seconds(Math.max(0, time - since))}`),
        reason && h("small", `${state === "degraded" ? "wants" : "needs"} ${reason}; no answer from ${sentence(silent)}`));
    })),
    (rest > 0 || whole) && h("button.button", { onclick: () => go({ services: whole ? null : "all" }) }, whole ? "Show fewer" : `Show all ${number(all.length)}`));
}

/** @param {Service["silent"]} silent */
const sentence = (silent) =>
  silent.slice(0, NAMED).map(([vm, host]) => (host ? `${vm} on ${host}` : vm)).join(", ") + (silent.length > NAMED ? ` and ${number(silent.length - NAMED)} more` : "");
