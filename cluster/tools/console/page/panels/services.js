/**
 * Services of the datacenter: those that do not answer all their users come first, with the cause.
 * @import { Run } from "../run.js"
 * @import { Service } from "../rows.js"
 * @import { Page } from "../types.js"
 */
import { groupInWords, number } from "../format.js";
import { againstObjective, totalsOf } from "../health.js";
import { exact } from "../outages.js";
import { isOver } from "../past.js";
import { WAITS } from "../run.js";
import { h } from "../ui.js";
import { rowOf } from "./host.js";

/** Services that are listed at first, and VMs that each names. */
const SHOWN = 6, NAMED = 3;
/** States with their signs, the worst first. @type {{ [state: string]: string }} */
const SIGNS = { down: "silent", "partly down": "waits", degraded: "boots", unknown: "off", up: "" };
const ORDER = Object.keys(SIGNS);

/** States of all services at `time`, the worst first. @param {Run} run @param {number} time @returns {Service[]} */
export function servicesAt(run, time) {
  /** @type {Service[]} */
  const measured = (run.about.services ?? []).filter((/** @type {Service} */ { began, ended }) => began <= time + .05 && !isOver(ended, time + .05));
  return measured.sort((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
}

/** Whether all users have answers. @param {Service} service */
export const answers = ({ state }) => state === "up" || state === "degraded";

/** @param {Page} page */
export function Services(page) {
  const { run, time, state, go } = page;
  const all = servicesAt(run, time), others = all.filter((each) => each.state !== "up"), whole = state.services === "all", totals = totalsOf(run),
    hasTotals = (/** @type {string} */ name) => totals(name, time).lost + totals(name, time).unmeasured > 0,
    shown = whole || all.length === 1 ? all : [...new Set([...others, ...all.filter((each) => hasTotals(each.name)), ...all.filter((each) => each.leaders.length)])].slice(0, SHOWN), down = all.filter((each) => !answers(each) && each.state !== "unknown"), rest = all.length - shown.length;
  if (!all.length) return null;
  const title = all.length === 1 ? "Service" : down.length
    ? `${number(down.length)} of ${number(all.length)} services ${down.length === 1 ? "is" : "are"} down`
    : others.length ? `${number(all.length)} services` : `${all.length === 2 ? "Both" : `All ${number(all.length)}`} services are up`;
  return h("section", h("h2", title),
    h("div.list", shown.map(({ name, state, since, reason, silent: recorded, cut_off: cutOff, leaders }) => {
      const silent = withPresentHosts(page, recorded), [[vm = leaders[0]?.[1] ?? "", host = ""] = []] = silent;
      return h("button.item", { key: name, title: name, onclick: () => vm && go({ vm, host: host || null }) },
        h("b", h("i.sign", { class: SIGNS[state] }), ` ${name}`), h("span.push", { class: down.some((each) => each.name === name) && "bad" }, state === "up" ? "up" : `${state} for ${exact(Math.max(0, time - since))}`),
        reason && h("small", `${state === "degraded" ? "wants" : "needs"} ${groupInWords(reason)}${silent.length ? `; no response from ${sentence(silent)}` : ""}`),
        cutOff.length > 0 && h("small", explainLinks(withPresentHosts(page, cutOff.map((member) => [member, ""])), state)),
        leaders.some(([, leader]) => !cutOff.includes(leader)) && state !== "unknown" && h("small", `${leaders.length === 1 ? "leader" : "leaders"}: ${leaders.map(([, leader]) => leader).join(", ")}`),
        hasTotals(name) && h("small", againstObjective(run, name, totals(name, time))));
    })),
    (rest > 0 || whole) && h("button.button", { onclick: () => go({ services: whole ? null : "all" }) }, whole ? "Show fewer" : `Show all ${number(all.length)}`));
}

/** A row has the hosts on which its VMs fell silent, which they may have left since. @param {Page} page @param {Service["silent"]} silent @returns {Service["silent"]} */
const withPresentHosts = (page, silent) => silent.map(([vm, host], i) => {
  const row = i < NAMED ? rowOf(page, vm) : -1, { vmState, vmHost } = page.frame;
  return [vm, row < 0 ? host : vmState[row] === WAITS ? "" : page.run.about.hosts[vmHost[row]] ?? ""];
});

/** @param {Service["silent"]} members of a majority that answer @param {string} state */
const explainLinks = (members, state) =>
  state === "unknown" ? `slow or lossy links from ${sentence(members)} to other members`
    : `${sentence(members)} cannot ${state === "degraded" ? "reliably " : ""}reach a majority`;

/** @param {Service["silent"]} silent */
const sentence = (silent) =>
  silent.slice(0, NAMED).map(([vm, host]) => (host ? `${vm} on ${host}` : vm)).join(", ") + (silent.length > NAMED ? ` and ${number(silent.length - NAMED)} more` : "");
