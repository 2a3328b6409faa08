/**
 * Inventory: tables of all VMs, hosts and events at the second that is shown.
 * @import { Column, List } from "../table.js"
 * @import { Page } from "../types.js"
 */
import { bytes, clock, percent } from "../format.js";
import { addressesOf, haOf, hostSpec, memoryUsed, presentAt, vmSpec } from "../inventory.js";
import { NewVmButton } from "../menu.js";
import { Host, Vm } from "../panels/host.js";
import { ABSENT, byHost, GONE, HOST_STATES, isDown, LOST, reports, STATE_SIGNS, STATES, WAITS } from "../run.js";
import { Table } from "../table.js";
import { h } from "../ui.js";

const SEVERITIES = ["info", "warning", "error"];

/** A column of figures. @param {string} id @param {string} title @param {(row: number) => number | undefined} value @param {(value: number) => string} write @returns {Column} */
const figures = (id, title, value, write, minor = false) => ({ id, title, value, right: true, minor, cell: (row) => {
  const found = value(row);
  return found === undefined ? "" : write(found);
} });

/** @param {Page} page @returns {List} */
function vms({ run, frame, time, state, go }) {
  const { about } = run, rows = [], spec = (/** @type {number} */ row) => vmSpec(run, about.vms[row], time),
    host = (/** @type {number} */ row) => about.hosts[frame.vmHost[row]] ?? "", stateName = (/** @type {number} */ row) => STATES[frame.vmState[row]];
  for (let row = 0; row < frame.vmState.length; row++) if (frame.vmState[row] !== GONE) rows.push(row);
  const ha = (/** @type {number} */ row) => {
    const found = spec(row);
    return found && haOf(run, found);
  };
  /** @type {Column[]} */
  const placed = [
    { id: "cluster", title: "Cluster", minor: true, value: (row) => spec(row)?.cluster },
    { id: "ha", title: "HA", minor: true, value: ha },
  ];
  /** @type {Column[]} */
  const configured = [
    figures("vcpus", "vCPUs", (row) => spec(row)?.vcpus, String, true),
    figures("memory", "Memory", (row) => spec(row)?.memory, bytes),
    { id: "address", title: "Address", minor: true, value: (row) => spec(row)?.cards[0]?.[2][0], cell: (row) => addressesOf(spec(row)).join(", ") },
    { id: "id", title: "ID", minor: true, value: (row) => spec(row)?.id },
  ];
  return { what: "VM", rows, usual: "name",
    columns: [
      { id: "name", title: "Name", value: (row) => about.vms[row] },
      { id: "state", title: "State", value: stateName, cell: (row) => [h("i.sign", { class: STATE_SIGNS[frame.vmState[row]] }), stateName(row)] },
      { id: "host", title: "Host", value: host },
      ...(about.vm_specs ? placed : []),
      figures("cpu", "CPU", (row) => (frame.vmState[row] === LOST || frame.vmState[row] === WAITS ? undefined : frame.vmLoad[row] / 255), percent),
      ...(about.vm_specs ? configured : []),
    ],
    text: (row) => {
      const found = spec(row);
      return `${about.vms[row]} ${stateName(row)} ${host(row)} ${found ? `${found.id} ${found.cluster} ${ha(row)} ${found.cards}` : ""}`;
    },
    chosen: (row) => about.vms[row] === state.vm,
    choose: (row) => go(about.vms[row] === state.vm ? { vm: null, host: null } : { vm: about.vms[row], host: host(row) || null }) };
}

/** @param {Page} page @returns {List} */
function hosts({ run, frame, time, state, go }) {
  const { about } = run, { start } = byHost(frame, about.hosts.length), spec = (/** @type {number} */ row) => hostSpec(run, about.hosts[row]),
    stateName = (/** @type {number} */ row) => HOST_STATES[frame.hostState[row]], rack = (/** @type {number} */ row) => about.racks[about.rack[row]];
  const used = (/** @type {number} */ row) => {
    const found = memoryUsed(run, about.hosts[row], time), usable = spec(row)?.usable;
    return found !== undefined && usable && reports(frame.hostState[row]) ? found / usable : undefined;
  };
  const ha = (/** @type {number} */ row) => (about.ha_off?.includes(about.cluster[row]) ? "off" : "on");
  const configured = [figures("used", "Memory used", used, percent), figures("cores", "Cores", (row) => spec(row)?.cores, String, true),
    figures("memory", "Memory", (row) => spec(row)?.memory, bytes, true)];
  return { what: "host", rows: [...about.hosts.keys()].filter((row) => frame.hostState[row] !== ABSENT), usual: "name",
    columns: [
      { id: "name", title: "Name", value: (row) => about.hosts[row] },
      { id: "state", title: "State", value: stateName, cell: (row) => h("span", { class: isDown(frame.hostState[row]) && "bad" }, stateName(row)) },
      { id: "cluster", title: "Cluster", minor: true, value: (row) => about.cluster?.[row] },
      ...(about.ha_off ? [{ id: "ha", title: "HA", minor: true, value: ha }] : []),
      { id: "rack", title: "Rack", minor: true, value: rack },
      figures("vms", "VMs", (row) => start[row + 1] - start[row], String),
      figures("cpu", "CPU", (row) => (reports(frame.hostState[row]) ? frame.hostLoad[row] / 255 : undefined), percent),
      ...(about.host_specs ? configured : []),
    ],
    text: (row) => `${about.hosts[row]} ${stateName(row)} ${about.cluster?.[row] ?? ""} ${rack(row)} ${spec(row)?.address ?? ""}`,
    chosen: (row) => about.hosts[row] === state.host,
    choose: (row) => go({ host: about.hosts[row] === state.host ? null : about.hosts[row], vm: null }) };
}

/** Every event with its own message, as `fusion events` lists them. @param {Page} page @returns {List} */
function events({ run: { about }, time, go }) {
  /** @type {[time: number, severity: string, kind: string, about: string, message: string][]} */
  const all = about.events ?? [];
  const rows = [];
  for (let row = 0; row < all.length; row++) if (all[row][0] <= time) rows.push(row);
  return { what: "event", rows, usual: "-time",
    columns: [
      { id: "time", title: "Time", value: (row) => all[row][0], cell: (row) => clock(all[row][0], about.starts) },
      { id: "severity", title: "Severity", value: (row) => SEVERITIES.indexOf(all[row][1]), cell: (row) => h("span", { class: `is-${all[row][1]}` }, all[row][1]) },
      { id: "kind", title: "Kind", minor: true, value: (row) => all[row][2] },
      { id: "object", title: "Object", minor: true, value: (row) => all[row][3] },
      { id: "message", title: "Message", value: (row) => all[row][4] },
    ],
    text: (row) => `${all[row][1]} ${all[row][2]} ${all[row][3]} ${all[row][4]}`,
    choose: (row) => {
      const name = all[row][3];
      go({ vm: about.vms.includes(name) ? name : null, host: about.hosts.includes(name) ? name : null });
    } };
}

/** @type {{ [list: string]: [title: string, make: (page: Page) => List] }} */
const LISTS = { vms: ["VMs", vms], hosts: ["Hosts", hosts], events: ["Events", events] };

/** Says how to turn HA on, if the list has a cluster or a VM without it. @param {Page} page @param {string} list */
function HaHint({ run, time }, list) {
  const clusters = run.about.ha_off ?? [];
  const hasVm = list === "vms" && run.live && presentAt(/** @type {import("../rows.js").VmSpec[] | undefined} */ (run.about.vm_specs), time).some((spec) => haOf(run, spec) === "off");
  return [
    clusters.length > 0 && h("p.hint", `HA is off in ${clusters.length > 1 ? "clusters" : "cluster"} ${clusters.join(", ")}. To turn it on, set this cluster key in the datacenter file and launch again:`, h("code", "ha: true")),
    hasVm && h("p.hint", "To turn HA on for a VM:", h("code", "fusion vm set NAME --ha")),
  ];
}

/** @param {Page} page */
export function main(page) {
  const { run, state, go } = page, shown = Object.hasOwn(LISTS, state.list ?? "") ? state.list : "vms";
  return h("div.sheet.inventory",
    Table(page, LISTS[shown][1](page), [h("div.choice.wide", Object.entries(LISTS).map(([list, [title]]) =>
      h("button", { class: list === shown && "on", "aria-pressed": String(list === shown), onclick: () => go({ list, sort: null, filter: null, page: null }) }, title))),
      NewVmButton(page)]),
    shown !== "events" && HaHint(page, shown),
    shown !== "events" && !run.about.host_specs && !run.live && h("p.quiet", "This run was recorded without sizes and addresses."),
    shown === "vms" && run.about.vm_specs && !run.about.ha_off && h("p.quiet", "This run was recorded without cluster HA settings, so the column shows only each VM's own setting."));
}

/** @param {Page} page */
export const side = (page) => [page.state.vm && Vm(page), page.host >= 0 && Host(page)];
