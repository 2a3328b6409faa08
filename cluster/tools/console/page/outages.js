/**
 * Outages, as `fusion/health/outages.py` finds them, and the way of each VM to a new host. Everything comes from tables, so
 * that an outage of an hour ago looks as it did then. Figures are those of `fusion failover list`, and of `report.json`.
 * @import { Run } from "./run.js"
 *
 * @typedef {{ vm: string, from: string, to: string, cause: string, outcome: string, attempts: number, last_seen: number | null,
 *   detected: number, fenced: number | null, queued: number | null, placed: number | null, started: number | null,
 *   running: number | null, ended: number | null }} Failover
 * @typedef {{ client: number, began: number, ended: number | null }} Gap time in which a client had no answer
 * @typedef {{ name: string, began: number, ended: number | null }} Period
 *
 * `end` is `null` while something is still to come, `vms` the number of all that were hit. `silences` are hosts whose VMs
 * stayed there. `worst` is the loss that is closest to users, and has the duration of the outage.
 * @typedef {{ key: string, at: number, end: number | null, hosts: string[], rows: Failover[], vms: number,
 *   silences: (Period & { vms: number })[], freezes: (Period & { vms: number })[], services: Period[], gaps: [vm: string, gap: Gap][],
 *   worst: Period & { kind: string }, faults: { kind: string, targets: string[] }[] }} Outage
 */
import { whom } from "./fault_words.js";
import { plural, seconds, short } from "./format.js";
import { isOver } from "./past.js";

/** With a decimal, as reports and the command line have it. @param {number} s */
export const exact = (s) => s < 9.95 ? seconds(s) : s < 599.95 ? `${s.toFixed(1)}\u00a0s` : `${Math.floor(Math.round(s) / 60)}\u00a0min ${Math.round(s) % 60}\u00a0s`;

/** Duration of a period until `time`. @param {{ began: number, ended: number | null }} period @param {number} time */
export const lasted = ({ began, ended }, time) => Math.max(0, Math.min(time, ended ?? time) - began);

/**
 * What was read from tables, and from which. Most seconds change other tables only.
 * @template T
 * @param {(run: Run) => T} read
 * @param {(about: Run["about"]) => unknown[]} from
 * @returns {(run: Run) => T}
 */
function once(read, from) {
  /** @type {WeakMap<Run, { tables: unknown[], found: T }>} */
  const known = new WeakMap();
  return (run) => {
    const tables = from(run.about), before = known.get(run);
    if (before && tables.every((table, i) => table === before.tables[i])) return before.found;
    const found = read(run);
    known.set(run, { tables, found });
    return found;
  };
}

/** All failures that are known, oldest first. */
export const outages = once(collect, ({ outages, failovers, gaps }) => [outages, failovers, gaps]);

/** The largest failure that is not over, or else the last one. @param {Outage[]} begun @param {number} time */
export const foremost = (begun, time) => begun.filter(({ end }) => end == null || end > time).sort((a, b) => b.vms - a.vms)[0] ?? begun.at(-1) ?? null;

/** The chosen failure, or the foremost one. @param {Run} run @param {number} time @param {string} [key] */
export function outageAt(run, time, key) {
  const begun = outages(run).filter(({ at }) => at <= time);
  return begun.find((each) => each.key === key) ?? foremost(begun, time);
}

/** @param {Run} run @returns {Outage[]} */
function collect({ about, tables }) {
  /** @param {string} table @param {string[]} keys */
  const rowsOf = (table, keys) => keys.map((key) => tables[table]?.get(key)).filter(Boolean);
  /** @type {Outage[]} */
  const found = (about.outages ?? []).map((/** @type {any} */ row) => {
    const rows = rowsOf("failovers", row.failovers), gaps = rowsOf("gaps", row.gaps).map((gap) => [tables.clients?.get(String(gap.client))?.[0] ?? "", gap]);
    /** @type {Outage["silences"][]} */
    const [silences, freezes] = [row.hosts, row.freezes];
    const lost = new Set(rows.map(({ vm }) => vm)).size + silences.reduce((all, { vms }) => all + vms, 0);
    return { ...row, key: String(Math.round(row.began)), at: row.began, end: row.ended, rows, silences, gaps,
      hosts: [...new Set([...rows.map(({ from }) => from), ...silences.map(({ name }) => name)])],
      vms: Math.max(lost, new Set(gaps.map(([vm]) => vm)).size, ...freezes.map(({ vms }) => vms)) };
  });
  return found.sort((a, b) => a.at - b.at);
}

const gapsByVm = once(collectGaps, ({ gaps, clients }) => [gaps, clients]);

/** @param {Run} run @returns {Map<string, Gap[]>} */
function collectGaps({ about, tables }) {
  const found = new Map();
  for (const gap of about.gaps ?? []) {
    const [vm] = tables.clients?.get(String(gap.client)) ?? [];
    found.has(vm) ? found.get(vm).push(gap) : found.set(vm, [gap]);
  }
  return found;
}

/** The longest time without an answer that belongs to a failover. @param {Run} run @param {Failover} failover */
export function gapOf(run, { vm, detected, running }) {
  const during = (gapsByVm(run).get(vm) ?? []).filter(({ began, ended }) => began <= (running ?? Infinity) && (ended ?? Infinity) >= detected),
    length = (/** @type {Gap} */ { began, ended }) => (ended ?? Infinity) - began;
  return during.reduce((/** @type {Gap | null} */ longest, gap) => (longest && length(longest) >= length(gap) ? longest : gap), null);
}

/** Protected VMs that went on from their standbys. @param {Run["about"]} about @returns {{ at: number, vm: string, from: string, to: string }[]} */
export const takeovers = ({ events = [] }) =>
  events.filter((/** @type {any[]} */ [, , kind]) => kind === "vm.taken-over").map((/** @type {any[]} */ [at, , , vm, message]) => {
    const [, to = "", from = ""] = message.match(/continues on (\S+), its standby, after (\S+)/) ?? [];
    return { at, vm, from, to };
  });

export const PHASES = ["detected", "fenced", "queued", "started", "running", "answered"];

/**
 * Seconds of each phase until `time`; `null` where it has not ended. With a gap, they add up to it.
 * @param {Failover} failover
 * @param {Gap | null} gap
 * @param {number} time
 * @returns {(number | null)[]}
 */
export function phasesOf({ last_seen, detected, fenced, queued, started, running }, gap, time) {
  const answered = gap?.ended ?? null;
  let reached = gap?.began ?? last_seen ?? detected;
  return [detected, fenced, queued, started, running, answered].map((end) => {
    if (end == null || end > time) return null;
    const within = Math.min(Math.max(end, reached), answered ?? Infinity), took = within - reached;
    reached = within;
    return took;
  });
}

/** Whether an instant was reached. @param {number | null} instant @param {number} time */
const past = (instant, time) => instant != null && instant <= time;

/** @param {Failover} row @param {number} time @returns {"silent" | "waits" | "boots" | "runs" | "stays off"} */
export function phaseAt({ detected, started, running, ended }, time) {
  if (past(running, time)) return "runs";
  if (past(ended, time)) return "stays off";
  return past(started, time) ? "boots" : past(detected, time) ? "waits" : "silent";
}

const VERBS = { isolated: ["was cut off", "were cut off"], "storage-less": ["lost its storage", "lost their storage"],
  "powered-off": ["was switched off", "were switched off"], halted: ["lost a VM", "lost VMs"] };
/** Faults that were started on purpose, in words. */
const FAULTS = { host_crash: ["lost its power", "lost their power"], host_hang: ["hung", "hung"],
  power_off: ["was switched off", "were switched off"], partition: ["was cut off", "were cut off"], reboot: ["was rebooted", "were rebooted"] };

/** A fault with its targets: any kind has words. @param {Run} run @param {Outage["faults"][number]} fault */
export function faultOf({ about }, { kind, targets }) {
  const words = kind.replaceAll("_", " ").replace(/\b(vrm|vlan)\b/, (word) => word.toUpperCase());
  return `${words[0].toUpperCase()}${words.slice(1)}${targets.length && targets[0] !== "vrm" ? `: ${whom(targets, about)}` : ""}`;
}

/** What users lost in an outage until `time`, with its duration, as a sentence without an end. @param {Outage} outage @param {number} time */
export function lossOf({ worst, services, gaps, vms }, time) {
  const over = isOver(worst.ended, time), span = exact(lasted(worst, time)), names = new Set(services.map(({ name }) => name));
  /** @param {string} who @param {number} count @param {string} state */
  const said = (who, count, state) => `${who} ${over ? count > 1 ? "were" : "was" : count > 1 ? "have been" : "has been"} ${state} for ${count > 1 ? "up to " : ""}${span}`;
  if (worst.kind === "service") return said(names.size > 2 ? plural(names.size, "service") : [...names].map((name) => short(name, 30)).join(" and "), names.size, "down");
  if (worst.kind === "site") return said(worst.name, 1, "without power");
  const clients = new Set(gaps.map(([, { client }]) => client)).size;
  if (worst.kind === "client") return said(clients > 1 ? plural(clients, "client") : `The client of ${short(worst.name, 30)}`, clients, "without an answer");
  return said(plural(vms, "VM"), vms, worst.kind === "freeze" ? "frozen" : worst.kind === "host" ? "silent" : "off");
}

/** What failed, as a sentence without an end. @param {Run} run @param {Outage} outage */
export function causeOf(run, { hosts: all, rows, silences, freezes, faults }) {
  // Hosts that only lost their quorum with another one are no part of the cause.
  const [fault] = faults, struck = all.filter((host) => faults.some(({ targets }) => targets.includes(host))), hosts = struck.length ? struck : all;
  const { about } = run, cause = rows[0]?.cause, ofHosts = fault && Object.hasOwn(FAULTS, fault.kind) && fault.targets.some((target) => hosts.includes(target));
  if (fault && !ofHosts) return faultOf(run, fault);
  if (!hosts.length) return freezes.length ? "Hosts froze VMs" : "Clients lost their answers";
  if (cause === "guest-fault" && rows.every((row) => row.cause === cause))
    return rows.length === 1 ? `${short(rows[0].vm, 30)} crashed` : `${rows.length} VMs crashed`;
  const many = Number(hosts.length > 1), racks = new Set(hosts.map((host) => about.rack[about.hosts.indexOf(host)])), [rack] = racks,
    whole = racks.size === 1 && many && about.racks.length > 1 && about.rack.filter((/** @type {number} */ r) => r === rack).length === hosts.length;
  const words = (fault && FAULTS[/** @type {keyof typeof FAULTS} */ (fault.kind)]) ?? VERBS[/** @type {keyof typeof VERBS} */ (cause)]
    ?? (rows.length ? ["died", "died"] : silences.some(({ ended }) => ended == null) ? ["is silent", "are silent"] : ["was silent", "were silent"]);
  const who = whole ? `Rack ${about.racks[rack]}` : hosts.length > 2 ? `${hosts.length} hosts` : hosts.map((host) => short(host, 30)).join(" and ");
  return `${who} ${words[whole ? 0 : many]}`;
}
