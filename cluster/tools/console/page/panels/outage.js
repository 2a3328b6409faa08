/**
 * What is down at the moment and why, other problems, and recent failures.
 * @import { Outage } from "../outages.js"
 * @import { Page } from "../types.js"
 */
import { closestToUsers, downAt, downtimeOf, isAtRest } from "../accounts.js";
import { clock, number, seconds } from "../format.js";
import { healthAt } from "../health.js";
import { exact, lasted, outagesUntil, titleOf } from "../outages.js";
import { isOver } from "../past.js";
import { ELSEWHERE, HIBERNATED, MAINTENANCE, OFF, PAUSED, STANDBY } from "../run.js";
import { h } from "../ui.js";
import { DownNow } from "./account.js";

/** Seconds after its end in which a failure is still the news. */
const NEWS_S = 60;

/** @param {Page} page */
export function Trouble(page) {
  const { run, time } = page, down = downAt(run, time);
  const begun = outagesUntil(run, time).filter(({ accounts }) => !accounts.every((it) => isAtRest(it, it.began)));
  const news = begun.filter(({ end }) => !isOver(end, time - NEWS_S));
  const others = healthAt(run, time).problems.filter(([, , ofAccounts]) => !ofAccounts);
  return [
    down.length
      ? h("section.health.outage", DownNow(down, time, "h2"), Problems(others), RecentOutages(page), Rest(page))
      : Health(page, news.length ? null : begun.at(-1) ?? null, !news.length),
    news.length > 0 && h("section", h("h2", "Recent failures"), Failures(page, news.slice(-5))),
  ];
}

/** Links to failures, the latest first. @param {Page} page @param {Outage[]} all @param {Outage} [chosen] */
export const Failures = ({ run, time, go }, all, chosen) => h("div.list", all.toReversed().map((each) =>
  h("button.item", { key: each.key, class: each === chosen && "on", onclick: () => go({ view: "failures", failure: each.key, vm: null, all: null }) },
    h("b", titleOf(run, each)), h("span.push", clock(each.at, run.about.starts)), h("small", downtimeOf(each.accounts, time)))));

/** @param {import("../health.js").Health["problems"]} problems */
const Problems = (problems) => problems.length > 0
  && h("ol.events", problems.map(([level, text]) => h("li", { class: level === "outage" ? "error" : "warn" }, h("i"), h("p", text))));

/** Outages of services that have ended recently. @param {Page} page */
function RecentOutages({ run, time }) {
  const lines = healthAt(run, time).recent_outages;
  return Problems(lines.map(([heading, lost, ended, falling = 0]) =>
    ["recent", `${heading}: ${exact(Math.max(0, lost - falling * time))} of downtime, last down ${seconds(Math.max(0, time - ended))} ago`, false]));
}

/** An outage in one line, above details that push its description out of sight. @param {Page} page */
export function Headline({ run, time, go }) {
  const { level, summary } = healthAt(run, time);
  return level === "outage" && h("section.headline", { key: "headline" }, h("b.bad", summary),
    h("button.link.push", { onclick: () => go({ host: null, vm: null, party: null }) }, "Show"));
}

/** @param {Page} page @param {Outage | null} last @param {boolean} alone whether no outage is shown below it */
function Health(page, last, alone) {
  const { run, time, can, go, trouble, state } = page, { level, summary, problems, recent_outages: recent } = healthAt(run, time),
    injected = /** @type {any[]} */ (run.about.faults ?? []).filter(({ began, ended }) => began <= time && !isOver(ended, time));
  const hadEffect = injected.some(({ began }) => recent.some(([, , ended]) => ended > began)),
    underFault = hadEffect ? "No outage at the moment" : "The fault has had no measurable effect";
  const title = level !== "ok" ? summary : trouble && state.at == null ? "No problems when last connected" : injected.length ? underFault : summary;
  return h("section.health", { class: level }, h("h2", title, alone && !recent.length && h("small", last
    ? `The last outage was ${seconds(time - last.at)} ago and lasted ${exact(lasted(closestToUsers(last.accounts, time)[0], time))}.`
    : `Select a host to see its VMs${can ? " or inject a fault" : ""}.`)),
    Problems(problems.slice(1)), RecentOutages(page),
    Rest(page), last && h("div.acts", h("button.button", { onclick: () => go({ view: "failures", failure: last.key }) }, "View last outage")));
}

/** What somebody switched off or stopped, which is no trouble. @param {Page} page */
function Rest({ run, frame: { count, hostState } }) {
  const hosts = (/** @type {number} */ displayState) => hostState.reduce((n, each) => n + Number(each === displayState), 0);
  const rows = /** @type {[string, string, number][]} */ ([["stopped", "Stopped VMs", count[OFF]], ["paused", "Paused VMs", count[PAUSED]], ["hibernated", "Hibernated VMs", count[HIBERNATED]],
    ["site", `VMs at ${run.about.other_site || "the other site"}`, count[ELSEWHERE]], ["", "Hosts in maintenance", hosts(MAINTENANCE)], ["", "Hosts on standby", hosts(STANDBY)]]).filter(([, , n]) => n);
  return rows.length > 0 && h("div.rows.phases", rows.map(([sign, name, n]) => [sign ? h("i.sign", { class: sign }) : h("i"), h("span", name), h("b", number(n)), h("em")]));
}
