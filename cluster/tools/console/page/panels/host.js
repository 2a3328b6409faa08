/** The chosen host with its VMs, and the chosen VM with its way. @import { Page } from "../types.js" */
import { alarmed } from "../health.js";
import { clock, number, percent, plural, seconds } from "../format.js";
import { HostActions } from "../host_actions.js";
import { movesUntil, stateAt } from "../migrations.js";
import { short } from "../names.js";
import { outOfSync } from "../ports.js";
import { downAt } from "../accounts.js";
import { RecoveryEstimate } from "./account.js";
import { describeTakeover, takeoversUntil } from "../fault_tolerance.js";
import { gapOf } from "../outages.js";
import { ABSENT, byHost, GONE, HOST_STATES, MOVES, NO_QUORUM, OFF, PROTECTED, reports, RUNS, STATE_SIGNS, STATES, UNREACHABLE } from "../run.js";
import { h } from "../ui.js";
import { VmActions } from "../vm_actions.js";
import { HostDetails, reveal, VmDetails } from "./details.js";
import { hostFtFacts, vmFtFacts } from "./fault_tolerance.js";
import { VmProgram } from "./programs.js";

const SHOWN = 8;

/** @param {number} displayState */
const works = (displayState) => displayState === RUNS || displayState === PROTECTED || displayState === MOVES || displayState === UNREACHABLE;

/** @param {Page} page */
export function Host(page) {
  const { run, frame, host, state, go } = page, { about } = run, { start, rows } = byHost(frame, about.hosts.length), name = about.hosts[host],
    displayState = frame.hostState[host], where = [about.racks[about.rack[host]] && `rack ${about.racks[about.rack[host]]}`, about.clusters?.length > 1 && about.cluster[host]];
  const vms = [...rows.slice(start[host], start[host + 1])].sort((a, b) =>
    Number(frame.vmState[a] === RUNS) - Number(frame.vmState[b] === RUNS) || frame.vmLoad[b] - frame.vmLoad[a]);
  const shown = state.vms === name ? vms : vms.slice(0, SHOWN);
  return h("section", { key: "host", paint: !state.vm && reveal(name) },
    h("h2", name, h("small", [...where, plural(vms.length, "VM"), displayState !== 0 && HOST_STATES[displayState],
      outOfSync(run, page.time).includes(name) && "out of sync",
      displayState !== NO_QUORUM && alarmed(page.run, "host.no-quorum", page.time).includes(name) && "no quorum",
      alarmed(page.run, "host.watchdog-reset", page.time).includes(name) && "reset by its watchdog", reports(displayState) && `CPU ${percent(frame.hostLoad[host] / 255)}`]
      .filter(Boolean).join(" · "))),
    displayState !== ABSENT && HostActions(page, name),
    HostDetails(page, host, hostFtFacts(page, name)),
    h("div.list.vms", shown.map((vm) => {
      const s = frame.vmState[vm], share = frame.vmLoad[vm] / 255, title = about.vms[vm];
      return h("button.vm", { key: vm, class: title === state.vm && "on", title, onclick: () => go({ vm: title === state.vm ? null : title }) }, h("span", short(title, 18)),
        s === RUNS ? h("span.meter", h("i", { style: `width:${share * 100}%` })) : h("i.sign", { class: STATE_SIGNS[s] }),
        h("em", s === RUNS ? percent(share) : STATES[s]));
    })),
    vms.length > SHOWN && h("button.button", { onclick: () => go({ vms: shown === vms ? null : name }) }, shown === vms ? "Show fewer" : `Show all ${number(vms.length)}`),
    Dashboard(page, "host", name));
}

/** @param {Page} page */
export function Vm(page) {
  const { run, frame, time, state } = page, row = rowOf(page, state.vm ?? "");
  if (row < 0) return null;
  if (frame.vmState[row] === GONE) return h("section", { key: "vm", paint: reveal(state.vm ?? "") }, h("h2", state.vm, h("small", "deleted")));
  const account = downAt(run, time).flat().find(({ kind, name }) => kind === "vm" && name === state.vm);
  const displayState = frame.vmState[row], host = run.about.hosts[frame.vmHost[row]], ways = waysOf(page, state.vm ?? "");
  return h("section", { key: "vm", paint: reveal(state.vm ?? "") },
    h("h2", state.vm, h("small", [host ? `on ${host}` : displayState !== OFF && "not on a host", displayState === undefined ? "not created yet" : displayState === UNREACHABLE ? `${frame.gap ? "" : "running, but "}unreachable` : STATES[displayState], works(displayState) && `CPU ${percent(frame.vmLoad[row] / 255)}`]
      .filter(Boolean).join(" · "))),
    account && h("div.account", RecoveryEstimate(account, time)),
    VmActions(page, state.vm ?? ""),
    VmProgram(page, state.vm ?? ""),
    VmDetails(page, row, vmFtFacts(page, state.vm ?? "")),
    ways.length > 0 && h("ol.events", ways.map(({ at, from, to, why, level }) =>
      h("li", { key: `${at} ${to}`, class: level }, h("time", clock(at, run.about.starts)), h("i"), h("p", from ? `${from} → ${to} ` : `To ${to}: `, h("span.quiet", why))))),
    Dashboard(page, "vm", state.vm ?? ""));
}

/** Row of a VM. A deleted one keeps its row for a while, also if a new one has its name. @param {Page} page @param {string} name */
export function rowOf({ run: { about: { vms } }, frame }, name) {
  const row = vms.findIndex((each, at) => each === name && (frame.vmState[at] ?? GONE) !== GONE);
  return row < 0 ? vms.indexOf(name) : row;
}

/** Link to Grafana, while that runs. @param {Page} page @param {"host" | "vm"} kind @param {string} name */
function Dashboard({ run: { about } }, kind, name) {
  const address = about.source === "live" && about.dashboards?.[kind];
  return address ? h("p", h("a.button", { href: address + encodeURIComponent(name), target: "_blank", rel: "noreferrer" }, `${name} dashboard`)) : null;
}

/** Changes of its host, the last one first. @param {Page} page @param {string} vm */
function waysOf({ run, time }, vm) {
  const found = [];
  for (const row of run.about.failovers ?? []) {
    if (row.vm !== vm || row.detected > time) continue;
    const gap = gapOf(run, row), back = row.running != null && row.running <= time, to = row.placed != null && row.placed <= time ? row.to : "…",
      took = gap?.ended != null ? gap.ended - gap.began : row.running - (row.last_seen ?? row.detected);
    found.push({ at: row.last_seen ?? row.detected, from: row.from, to, level: "error",
      why: back ? `after a failure; ${gap ? "unreachable" : "down"} for ${seconds(took)}` : row.ended != null && row.ended <= time ? row.outcome : "lost its host" + (to === "…" ? "" : ", booting on the new one") });
  }
  for (const row of takeoversUntil(run, time))
    if (row.vm === vm) found.push({ at: row.ended, from: row.from, to: row.to, level: row.cause === "planned" ? "info" : "warn", why: describeTakeover(run, row) });
  for (const move of movesUntil(run, time))
    if (move.vm_name === vm && stateAt(move, time) === "moved")
      found.push({ at: move.ended ?? 0, from: move.source, to: move.destination, level: "info", why: move.pause ? `migrated; downtime ${seconds(move.pause)}` : "migrated" });
  return found.sort((a, b) => b.at - a.at).slice(0, 12);
}
