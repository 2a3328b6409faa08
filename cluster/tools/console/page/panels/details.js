/**
 * Details of the chosen VM and host, as far as the run has them.
 * @import { PlacementRule, SiteGroup, Snapshot, Volume } from "../rows.js"
 * @import { Frame } from "../run.js"
 * @import { Page } from "../types.js"
 * @import { Child } from "../ui.js"
 */
import { drawLines } from "../charts/lines.js";
import { bytes, clock, percent, plural, rate } from "../format.js";
import { haOf, hostSpec, memoryUsed, presentAt, rulesOf, vmSpec } from "../inventory.js";
import { isOver } from "../past.js";
import { blockedPort, outOfSync } from "../ports.js";
import { reports } from "../run.js";
import { h } from "../ui.js";

/** Points of a chart. */
const POINTS = 150;

/** Names with their values. One without a value is left out. @param {[name: string, value: Child][]} facts */
export const Facts = (...facts) =>
  h("dl.details", facts.filter(([, value]) => value && !(Array.isArray(value) && !value.length)).map(([name, value]) => [h("dt", name), h("dd", value)]));

/** A line of a value, with a quiet one below. @param {Child} first @param {Child[]} more */
export const Line = (first, ...more) => h("div", first, more.some(Boolean) && h("small", more.filter(Boolean).join(" · ")));

/** Scrolls to a section when it gets another subject. On phones, the whole panel is out of sight. @param {string} subject */
export const reveal = (subject) => (/** @type {HTMLElement} */ section) => {
  if (section.dataset.subject !== subject) section.scrollIntoView({ block: matchMedia("(max-width: 760px)").matches ? "start" : "nearest" });
  section.dataset.subject = subject;
};

/** @param {number} mhz */
const gigahertz = (mhz) => `${(mhz / 1000).toFixed(1)}\u00a0GHz`;

/** The blocked ports of the VM in `row`, and whether its host is out of sync. @param {Page} page @param {number} row @param {string[]} macs */
function PortStates({ run, time, frame }, row, macs) {
  const lines = macs.flatMap((mac) => {
    const label = blockedPort(run, time, mac);
    return label ? [Line(h("span.bad", label), macs.length > 1 && mac)] : [];
  });
  const isStale = outOfSync(run, time).includes(run.about.hosts[frame.vmHost[row]]);
  return isStale ? [...lines, Line(h("span.bad", "host out of sync"))] : lines;
}

/** @param {PlacementRule} rule */
const Rule = ({ name, kind, strength, vms, hosts, across, enabled, broken }) =>
  Line(h("span", { class: broken && "bad" }, name),
    kind === "vms-to-hosts" ? `${vms.join(", ")} ${strength.replace("-", " ")} run on ${hosts.join(", ")}`
      : `${strength} ${kind.replace("-", " ")} ${vms.join(", ")}${across === "racks" ? " across racks" : ""}`, !enabled && "disabled", broken);

/** @param {Page} page @param {number} row @param {[name: string, value: Child][]} ft facts of its fault tolerance */
export function VmDetails(page, row, ft) {
  const { run, time } = page, { about } = run, name = about.vms[row], spec = vmSpec(run, name, time), later = spec?.at_restart;
  const snapshots = /** @type {Snapshot[]} */ (about.snapshots ?? []).filter((one) => one.vm === name && one.taken <= time && !isOver(one.ended, time)),
    group = presentAt(/** @type {SiteGroup[] | undefined} */ (about.site_groups), time).find((one) => one.vms.includes(name));
  return [
    Load(page, name, (frame) => frame.vmLoad[row]),
    Facts(
      ["ID", spec?.id],
      ["Cluster", about.clusters?.length > 1 && spec?.cluster],
      ["CPU", spec && `${plural(spec.vcpus, "vCPU")} at ${gigahertz(spec.mhz)}`],
      ["Memory", spec && bytes(spec.memory)],
      ["After restart", [later?.vcpus && plural(later.vcpus, "vCPU"), later?.memory && bytes(later.memory)].filter(Boolean).join(" and ")],
      ["Network", spec?.cards.map(([portGroup, mac, addresses, security]) =>
        Line(addresses.join(", ") || "no address", portGroup, mac, security.length > 0 && `security: ${security.join(", ")}`))],
      ["Port state", spec && PortStates(page, row, spec.cards.map(([, mac]) => mac))],
      ["Volumes", Volumes(page, name)],
      ["Snapshots", snapshots.map((one) => Line(one.name, clock(one.taken, about.starts), one.memory && "with memory", one.size != null && bytes(one.size)))],
      ["HA", spec && (haOf(run, spec) === "on" ? `restart priority ${spec.priority}` : haOf(run, spec))],
      ...ft,
      ["Pinned to", spec?.pinned],
      ["Rules", spec && rulesOf(run, time, "vms", name, spec.cluster).map(Rule)],
      ["Site group", group && Line(group.name, `served by ${group.served_by}`)],
    ),
  ];
}

/** @param {Page} page @param {string} vm */
function Volumes({ run, time }, vm) {
  const found = [];
  for (const { name, thick, course, ended } of /** @type {Volume[]} */ (run.about.volumes ?? [])) {
    const state = course.findLast(([at]) => at <= time);
    if (!state?.[2].includes(vm) || isOver(ended, time)) continue;
    const [, store, users, size, used] = state, all = users.split(", ");
    if (all.includes(vm)) found.push(Line(`${bytes(size)} on ${store}`, name, thick ? "thick" : `thin, ${bytes(used)} used`, all.length > 1 && "shared"));
  }
  return found;
}

/** @param {Page} page @param {number} row @param {[name: string, value: Child][]} ft facts of its fault-tolerant VMs and standbys */
export function HostDetails(page, row, ft) {
  const { run, frame, time } = page, { about } = run, name = about.hosts[row], spec = hostSpec(run, name),
    used = reports(frame.hostState[row]) ? memoryUsed(run, name, time) : undefined;
  return [
    Load(page, name, (each) => each.hostLoad[row]),
    Facts(
      ["Full name", about.domain && h("code", name)],
      ["Cluster", about.ha_off?.includes(about.cluster[row]) && `${about.cluster[row]}, with HA off`],
      ["CPU", spec && Line(`${plural(spec.cores, "core")} at ${gigahertz(spec.mhz)}`, plural(spec.sockets, "socket"), spec.generation)],
      ["Memory", spec && (used === undefined ? bytes(spec.memory)
        : [Line(`${bytes(used)} of ${bytes(spec.usable)} used`, `${bytes(spec.memory)} installed`),
          h("span.meter", h("i", { style: `width:${Math.min(100, used / spec.usable * 100)}%` }))])],
      ["Address", spec?.address !== name && spec?.address],
      ["Network", spec?.nics.map(([nic, link]) => Line(`${nic}, ${rate(link)}`))],
      ...ft,
      ["Rules", rulesOf(run, time, "hosts", name, about.cluster?.[row]).map(Rule)],
    ),
  ];
}

/** Load of the processors in the frames around the playhead. @param {Page} page @param {string} name @param {(frame: Frame) => number | undefined} load */
function Load({ run: { frames, about }, time }, name, load) {
  const step = Math.ceil(frames.length / POINTS), last = frames.length - 1;
  /** @type {[number, number][]} */
  const course = frames.filter((frame, i) => !frame.gap && (i % step === 0 || i === last)).map((frame) => [frame.time, (load(frame) ?? 0) / 255]);
  return h("canvas.load", { role: "img", "aria-label": `CPU load of ${name} over time`,
    paint: (/** @type {HTMLCanvasElement} */ canvas) =>
      drawLines(canvas, { courses: [course], time, from: frames[0].time, to: frames[last].time, starts: about.starts,
        ticks: [0, .5, 1].map((value) => ({ value, text: `${value === 1 ? "CPU " : ""}${percent(value)}` })) }) });
}
