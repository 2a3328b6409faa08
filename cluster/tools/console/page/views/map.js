/**
 * Racks, hosts, a light for each VM, and the other parties below. The panel says what does not work, and has what is chosen.
 * @import { Frame, Run } from "../run.js"
 * @import { Page } from "../types.js"
 */
import { rackBoxes } from "../boxes.js";
import { standbysIn } from "../fault_tolerance.js";
import { percent, plural } from "../format.js";
import { drawMap, hostAt, vmAt } from "../map.js";
import { nothing } from "../notes.js";
import { Events } from "../panels/events.js";
import { Host, rowOf, Vm } from "../panels/host.js";
import { Headline, Trouble } from "../panels/outage.js";
import { Party } from "../panels/party.js";
import { Programs } from "../panels/programs.js";
import { Services } from "../panels/services.js";
import { Parties } from "../parties.js";
import { byHost, HOST_STATES, isDown, STATES } from "../run.js";
import { withoutHost } from "../tray.js";
import { h } from "../ui.js";

/** Hosts without room for their names are named below the pointer. */
const MANY = 12;

/** @param {Page} page */
export function main(page) {
  const { run, index, frame, host, state, go } = page, { about } = run, vm = state.vm ? rowOf(page, state.vm) : -1, [over, x, y, below] = state.tip?.split(",").map(Number) ?? [-1];
  if (!about.hosts.length)
    return nothing("No hosts yet", "Launch a datacenter from a file that defines its hosts and VMs.", "fusion up my-datacenter.yaml");
  /** @param {PointerEvent} event */
  const tip = (event) => {
    const at = hostAt(event.target, event.offsetX, event.offsetY);
    if (at >= 0 || state.tip) go({ tip: at < 0 ? null : `${at},${event.offsetX},${event.offsetY},${vmAt(event.target, event.offsetX, event.offsetY)}` });
  };
  /** @param {PointerEvent} event */
  const choose = ({ target, offsetX, offsetY }) => {
    const at = hostAt(target, offsetX, offsetY), row = vmAt(target, offsetX, offsetY), name = about.vms[row];
    const again = name ? name === state.vm : at === host && !state.vm;
    go({ host: at < 0 || again ? null : about.hosts[at], vm: again ? null : name ?? null, party: null, menu: null, tip: null });
  };
  return [h("div.racks",
    h("canvas.whole.map", { role: "img", "aria-label": `${plural(about.hosts.length, "host")} in ${plural(about.racks.length, "rack")}`,
      paint: (/** @type {HTMLCanvasElement} */ canvas) => drawMap(canvas, run, index, { host, vm }), onpointermove: about.hosts.length > MANY && tip,
      onpointerleave: () => state.tip && go({ tip: null }), onclick: choose }),
    over >= 0 && about.hosts[over] && h("div.tip", { style: `left:${x + 14}px;top:${y + 14}px` }, about.vms[below] ?? about.hosts[over],
      h("small", [about.vms[below] && (frame.vmHost[below] === over ? STATES[frame.vmState[below]] : "FT standby"), about.vms[below] && about.hosts[over], rackBoxes(about).names[rackBoxes(about).of[over]], !about.vms[below] && HOST_STATES[frame.hostState[over]]].filter(Boolean).join(" · ")))),
    Parties(page),
    h("div.unseen", about.hosts.length > 100 ? RackTable(run, frame) : HostTable(run, frame),
      standbysIn(run, frame).map((standby) => h("p", `${about.hosts[standby.host]} holds the FT standby of ${about.vms[standby.vm]}.`)),
      withoutHost(frame, about.hosts.length).map(({ text }) => h("p", `${text}.`))),
  ];
}

/** For screen readers, in place of the canvas. @param {Run} run @param {Frame} frame */
function HostTable({ about }, frame) {
  const { start } = byHost(frame, about.hosts.length);
  return h("table", h("caption", "Hosts"),
    h("tr", ["Host", "State", "Load", "VMs"].map((name) => h("th", { scope: "col" }, name))),
    about.hosts.map((/** @type {string} */ name, /** @type {number} */ i) =>
      h("tr", h("th", { scope: "row" }, name), h("td", HOST_STATES[frame.hostState[i]]),
        h("td", `CPU ${percent(frame.hostLoad[i] / 255)}`), h("td", plural(start[i + 1] - start[i], "VM")))));
}

/** @param {Run} run @param {Frame} frame */
function RackTable({ about }, frame) {
  const { names, of } = rackBoxes(about), rows = names.map(() => ({ hosts: 0, up: 0, load: 0 }));
  of.forEach((/** @type {number} */ rack, /** @type {number} */ host) => {
    rows[rack].hosts++;
    rows[rack].up += Number(!isDown(frame.hostState[host]));
    rows[rack].load += frame.hostLoad[host] / 255;
  });
  return h("table", h("caption", "Racks"),
    h("tr", ["Rack", "Hosts in use", "Load"].map((name) => h("th", { scope: "col" }, name))),
    rows.map(({ hosts, up, load }, i) =>
      h("tr", h("th", { scope: "row" }, names[i]), h("td", `${up} of ${hosts}`), h("td", `CPU ${percent(load / Math.max(1, up))}`))));
}

/** The selection comes first, so that its details are in sight at once. @param {Page} page */
export function side(page) {
  const { run, state, host } = page, selected = [state.party && Party(page), state.vm && Vm(page), host >= 0 && Host(page)];
  return run.about.hosts.length > 0 && [selected.some(Boolean) && Headline(page), selected, Trouble(page), Services(page), Programs(page), Events(page)];
}
