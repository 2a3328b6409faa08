/**
 * What does not work at the moment, and how far the VMs of a failure are.
 * @import { Outage } from "../outages.js"
 * @import { Page } from "../types.js"
 */
import { clock, number, plural, seconds } from "../format.js";
import { healthAt } from "../health.js";
import { causeOf, exact, foremost, lasted, lossOf, outages, phaseAt } from "../outages.js";
import { isOver } from "../past.js";
import { ELSEWHERE, HIBERNATED, ISOLATED, MAINTENANCE, OFF, PAUSED, STANDBY } from "../run.js";
import { h } from "../ui.js";

/** Seconds after its end in which a failure is still the news. */
const NEWS_S = 60;
/** @type {[phase: string, name: string, reached: "last_seen" | "detected" | "started" | "running" | "ended"][]} */
const PHASES = [["silent", "Silent", "last_seen"], ["waits", "Wait for a host", "detected"], ["boots", "Boot elsewhere", "started"],
  ["runs", "Run again", "running"], ["stays off", "Stay off", "ended"]];

/** @param {Page} page */
export function Trouble(page) {
  const { run, time, go } = page, begun = outages(run).filter(({ at }) => at <= time), now = foremost(begun, time);
  if (!now || now.end != null && now.end + NEWS_S <= time) return Health(page, now, true);
  // An outage begins with the last sign of life, which is before any sample shows it.
  const early = healthAt(run, time).level === "ok" && !isOver(now.end, time);
  const others = begun.filter((each) => each !== now && (each.end == null || each.end > time));
  return [!early && Health(page, null, false), now.rows.length && now.faults[0]?.kind !== "site_loss" ? Failure(page, now) : Loss(page, now),
    others.length > 0 && h("section", h("h2", "Other failures"), h("div.list", others.slice(-5).reverse().map((each) =>
      h("button.item", { key: each.key, onclick: () => go({ view: "failures", failure: each.key }) }, h("b", causeOf(run, each)),
        h("span.push", clock(each.at, run.about.starts)), h("small", lossOf(each, time))))))];
}

/** An outage in one line, above details that push its description out of sight. @param {Page} page */
export function Headline({ run, time, go }) {
  const { level, summary } = healthAt(run, time);
  return level === "outage" && h("section.headline", { key: "headline" }, h("b.bad", summary),
    h("button.link.push", { onclick: () => go({ host: null, vm: null, party: null }) }, "Show"));
}

/** @param {Page} page @param {Outage} outage */
function Failure({ run, time, go }, outage) {
  const { at, rows, key } = outage, counts = new Map(PHASES.map(([phase]) => [phase, 0]));
  for (const row of rows) counts.set(phaseAt(row, time), (counts.get(phaseAt(row, time)) ?? 0) + 1);
  const back = counts.get("runs") ?? 0, all = rows.length;
  /** @param {typeof PHASES[number][2]} instant */
  const first = (instant) => {
    const reached = rows.map((row) => row[instant]).filter((each) => each != null && each <= time), earliest = Math.min(.../** @type {number[]} */ (reached));
    return reached.length && earliest > at + .05 ? `+${seconds(earliest - at)}` : "";
  };
  return h("section",
    h("h2", back === all ? `${plural(all, "VM")} ${all === 1 ? "runs" : "run"} again` : causeOf(run, outage),
      h("small", `${back === all ? causeOf(run, outage) : `${plural(all, "VM")} lost ${all === 1 ? "its host" : "their hosts"}`}, ${seconds(time - at)} ago`)),
    h("div.stack", PHASES.map(([phase]) => Number(counts.get(phase)) > 0 && h("i", { key: phase, class: phase, style: `flex-grow:${counts.get(phase)}` })).reverse()),
    h("div.rows.phases", PHASES.map(([phase, name, instant]) => (phase !== "stays off" || Number(counts.get(phase)) > 0)
      && [h("i.sign", { class: phase }), h("span", name), h("b", number(counts.get(phase) ?? 0)), h("em", phase === "runs" || phase === "stays off" ? "" : first(instant))])),
    h("div.acts", h("button.button", { onclick: () => go({ view: "failures", failure: key }) }, "See it second by second")));
}

/** An outage in which no VM has left its host. @param {Page} page @param {Outage} outage */
function Loss({ run, frame, time, go }, outage) {
  const { key, silences, vms } = outage, waits = silences.some(({ ended }) => !isOver(ended, time)),
    alive = silences.every(({ name }) => frame.hostState[run.about.hosts.indexOf(name)] === ISOLATED);
  return h("section", h("h2", causeOf(run, outage), h("small", `${lossOf(outage, time)}.`), waits && h("small", alive
    ? `Storage still gets heartbeats from ${silences.length === 1 ? "it" : "them"}, so ${plural(vms, "VM")} ${vms === 1 ? "stays" : "stay"} there.`
    : `${plural(vms, "VM")} may still run there. HA can restart them only after their storage leases have ended.`)),
    h("div.acts", h("button.button", { onclick: () => go({ view: "failures", failure: key }) }, "See it second by second")));
}

/** @param {Page} page @param {Outage | null} last @param {boolean} alone whether no outage is shown below it */
function Health(page, last, alone) {
  const { run, time, can, go, trouble, state } = page, { level, summary, problems } = healthAt(run, time),
    injected = (run.about.faults ?? []).some((/** @type {any} */ { began, ended }) => began <= time && !isOver(ended, time));
  const title = level !== "ok" ? summary : trouble && state.at == null ? "No problem when last connected" : injected ? "No effect of the fault is measured" : summary;
  return h("section.health", { class: level }, h("h2", title, alone && h("small", last
    ? `The last outage was ${seconds(time - last.at)} ago, and took ${exact(lasted(last.worst, time))}.`
    : `Choose a host to see its VMs${can ? ", or to inject a fault" : ""}.`)),
    problems.length > 1 && h("ol.events", problems.slice(1).map(([its, text]) => h("li", { class: its === "outage" ? "error" : "warn" }, h("i"), h("p", text)))),
    Rest(page), last && h("div.acts", h("button.button", { onclick: () => go({ view: "failures", failure: last.key }) }, "See the last outage")));
}

/** What somebody switched off or stopped, which is no trouble. @param {Page} page */
function Rest({ run, frame: { count, hostState } }) {
  const hosts = (/** @type {number} */ look) => hostState.reduce((n, each) => n + Number(each === look), 0);
  const rows = /** @type {[string, string, number][]} */ ([["off", "Stopped VMs", count[OFF]], ["paused", "Paused VMs", count[PAUSED]], ["hibernated", "Hibernated VMs", count[HIBERNATED]],
    ["site", `VMs at ${run.about.other_site || "the other site"}`, count[ELSEWHERE]], ["", "Hosts in maintenance", hosts(MAINTENANCE)], ["", "Hosts on standby", hosts(STANDBY)]]).filter(([, , n]) => n);
  return rows.length > 0 && h("div.rows.phases", rows.map(([sign, name, n]) => [sign ? h("i.sign", { class: sign }) : h("i"), h("span", name), h("b", number(n)), h("em")]));
}
