/**
 * What does not work at the moment, and how far the VMs of a failure are.
 * @import { Outage } from "../outages.js"
 * @import { Page } from "../types.js"
 */
import { clock, number, plural, seconds } from "../format.js";
import { stateOf } from "../notes.js";
import { causeOf, foremost, outages, phaseAt } from "../outages.js";
import { BOOTS, HIBERNATED, isDown, ISOLATED, LOST, MAINTENANCE, OFF, PAUSED, STANDBY, STATES, struck, WAITS } from "../run.js";
import { h } from "../ui.js";

/** Seconds after its end in which a failure is still the news. */
const NEWS_S = 60;
/** @type {[phase: string, name: string, reached: "last_seen" | "detected" | "started" | "running" | "ended"][]} */
const PHASES = [["silent", "Silent", "last_seen"], ["waits", "Wait for a host", "detected"], ["boots", "Boot elsewhere", "started"],
  ["runs", "Run again", "running"], ["stays off", "Stay off", "ended"]];

/** @param {Page} page */
export function Trouble(page) {
  const { run, time, go } = page, begun = outages(run).filter(({ at }) => at <= time), now = foremost(begun, time);
  if (!now || now.end != null && now.end + NEWS_S <= time) return Calm(page, now);
  const others = begun.filter((each) => each !== now && (each.end == null || each.end > time));
  return [now.rows.length ? Failure(page, now) : Silence(page, now),
    others.length > 0 && h("section", h("h2", "Other failures"), h("div.list", others.slice(-5).reverse().map((each) =>
      h("button.item", { key: each.key, onclick: () => go({ view: "failures", failure: each.key }) }, h("b", causeOf(run, each)),
        h("span.push", clock(each.at, run.about.starts)), h("small", `${plural(each.vms, "VM")}, not over`)))))];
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

/** Hosts were silent, and no VM has left them. @param {Page} page @param {Outage} outage */
function Silence({ run, frame, time, go }, { at, end, vms, key, silences }) {
  const over = end != null && end <= time, alive = silences.every(({ host }) => frame.hostState[run.about.hosts.indexOf(host)] === ISOLATED);
  return h("section", h("h2", causeOf(run, { at, end, vms, key, silences, rows: [], hosts: silences.map(({ host }) => host) }),
    h("small", over ? `${plural(vms, "VM")} went on after ${seconds(end - at)}` : alive
      ? `Storage still hears from ${silences.length === 1 ? "it" : "them"}, so ${plural(vms, "VM")} stay there.`
      : `${plural(vms, "VM")} may still run there. If not, they start elsewhere in a few seconds.`)),
    h("div.acts", h("button.button", { onclick: () => go({ view: "failures", failure: key }) }, "See it second by second")));
}

/** @param {Page} page @param {Outage | null} last */
function Calm(page, last) {
  const { run, frame, time, can, go } = page, { count, vmState, hostState } = frame, well = stateOf(page) === "stale" ? "All was well" : "All is well",
    down = run.about.hosts.filter((/** @type {string} */ _, /** @type {number} */ host) => isDown(hostState[host])), missing = struck(count);
  const looks = [LOST, WAITS, BOOTS].filter((look) => count[look]), only = looks.length === 1 && missing === count[looks[0]] ? looks[0] : -1,
    verb = missing === 1 ? STATES[only] : { [LOST]: "are silent", [WAITS]: "wait for a host", [BOOTS]: "boot" }[only];
  const names = [];
  for (let vm = 0; vm < vmState.length && missing <= 2; vm++) if (looks.includes(vmState[vm]) || STATES[vmState[vm]] === "stays off") names.push(run.about.vms[vm]);
  const title = missing
    ? `${names.length ? names.join(" and ") : plural(missing, "VM")} ${verb ?? (missing === 1 ? "does not run" : "do not run")}`
    : down.length ? `${down.length > 2 ? `${number(down.length)} hosts do` : `${down.join(" and ")} ${down.length > 1 ? "do" : "does"}`} not work` : well;
  const more = !missing && down.length ? "No VM is missing. " : "";
  return h("section", h("h2", title, h("small", last
    ? `${more}The last failure was ${seconds(time - last.at)} ago${last.end == null ? "" : `, and took ${seconds(last.end - last.at)}`}.`
    : `${more}Choose a host to see its VMs${can ? ", or to try a failure" : ""}.`)), Rest(page),
    last && h("div.acts", h("button.button", { onclick: () => go({ view: "failures", failure: last.key }) }, "See the last failure")));
}

/** What somebody switched off or stopped, which is no trouble. @param {Page} page */
function Rest({ frame: { count, hostState } }) {
  const hosts = (/** @type {number} */ look) => hostState.reduce((n, each) => n + Number(each === look), 0);
  const rows = /** @type {[string, string, number][]} */ ([["off", "Stopped VMs", count[OFF]], ["paused", "Paused VMs", count[PAUSED]], ["hibernated", "Hibernated VMs", count[HIBERNATED]],
    ["", "Hosts in maintenance", hosts(MAINTENANCE)], ["", "Hosts on standby", hosts(STANDBY)]]).filter(([, , n]) => n);
  return rows.length > 0 && h("div.rows.phases", rows.map(([sign, name, n]) => [sign ? h("i.sign", { class: sign }) : h("i"), h("span", name), h("b", number(n)), h("em")]));
}
