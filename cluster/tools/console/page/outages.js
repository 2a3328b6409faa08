/**
 * Failures, and the way of each VM to a new host. Everything comes from tables, so that a failure of an hour ago looks as it
 * did then. Figures are those of `fusion failover list`.
 * @import { Run } from "./run.js"
 *
 * @typedef {{ vm: string, from: string, to: string, cause: string, outcome: string, attempts: number, last_seen: number | null,
 *   detected: number, fenced: number | null, queued: number | null, placed: number | null, started: number | null,
 *   running: number | null, ended: number | null }} Failover
 * @typedef {{ client: number, began: number, ended: number | null }} Gap time in which a client had no answer
 *
 * A host that was silent, and whose VMs went on when it returned, or wait for that.
 * @typedef {{ host: string, from: number, to: number | null, vms: number }} Silence
 *
 * @typedef {{ key: string, at: number, end: number | null, hosts: string[], rows: Failover[], silences: Silence[], vms: number }} Outage
 * `end` is `null` while something is still to come, `vms` the number of all that were hit.
 */
import { short } from "./format.js";
import { isDown } from "./run.js";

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
export const outages = once(collect, ({ failovers, host_looks, events }) => [failovers, host_looks?.length, events?.length]);

/** The largest failure that is not over, or else the last one. @param {Outage[]} begun @param {number} time */
export const foremost = (begun, time) => begun.filter(({ end }) => end == null || end > time).sort((a, b) => b.vms - a.vms)[0] ?? begun.at(-1) ?? null;

/** The chosen failure, or the foremost one. @param {Run} run @param {number} time @param {string} [key] */
export function outageAt(run, time, key) {
  const begun = outages(run).filter(({ at }) => at <= time);
  return begun.find((each) => each.key === key) ?? foremost(begun, time);
}

/** @param {Run} run @returns {Outage[]} */
function collect({ about }) {
  const together = 2 * (about.interval ?? 1) + 1, lost = silences(about);
  /** @type {{ at: number, end: number | null, host: string, row?: Failover, silence?: Silence }[]} */
  const events = (about.failovers ?? []).map((/** @type {Failover} */ row) => (
    { at: row.last_seen ?? row.detected, end: row.ended, host: row.from, row }));
  const moved = Map.groupBy(events, ({ host }) => host),
    disconnected = Map.groupBy((about.events ?? []).filter((/** @type {any[]} */ [, , kind]) => kind === "host.disconnected"), (/** @type {any[]} */ [, , , host]) => host);
  for (const silence of lost) {
    const { host, from, to, vms } = silence, left = moved.get(host) ?? [];
    const gone = disconnected.get(host) ?? [];
    if (left.some(({ at }) => at > from - 5 * together && at <= (to ?? Infinity)) || !vms) continue;
    // One late report is no failure; the manager says from when on a host counts as silent.
    if (to == null || gone.some(([time]) => time >= from - 1 && time <= to)) events.push({ at: from, end: to, host, silence });
  }
  events.sort((a, b) => a.at - b.at);
  /** @type {Outage[]} */
  const found = [];
  let before = -Infinity, hosts = new Set();
  for (const { at, end, host, row, silence } of events) {
    if (at > before + together) {
      hosts = new Set();
      found.push({ key: String(Math.round(at)), at, end: at, hosts: [], rows: [], silences: [], vms: 0 });
    }
    before = at;
    const outage = found[found.length - 1];
    if (!hosts.has(host)) outage.hosts.push(host);
    hosts.add(host);
    if (row) outage.rows.push(row);
    if (silence) outage.silences.push(silence);
    outage.end = end == null || outage.end == null ? null : Math.max(outage.end, end);
  }
  for (const outage of found)
    outage.vms = new Set(outage.rows.map(({ vm }) => vm)).size + outage.silences.reduce((all, { vms }) => all + vms, 0);
  return found;
}

/** Times in which hosts were silent. @param {Run["about"]} about @returns {Silence[]} */
function silences({ host_looks: looks = [], hosts }) {
  /** @type {Map<number, Silence>} */
  const open = new Map();
  /** @type {Silence[]} */
  const found = [];
  for (const [time, row, look, vms] of looks) {
    const silence = open.get(row);
    if (isDown(look)) {
      if (silence) continue;
      const begun = { host: hosts[row], from: time, to: null, vms };
      open.set(row, begun);
      found.push(begun);
    } else if (silence) {
      silence.to = time;
      open.delete(row);
    }
  }
  return found;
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

/** Gaps of all clients that overlap a failure, by VM. @param {Run} run @param {Outage} outage @returns {[vm: string, gap: Gap][]} */
export function gapsOf(run, { at, end }) {
  const found = [];
  for (const [vm, gaps] of gapsByVm(run))
    for (const gap of gaps) if (gap.began >= at - 5 && gap.began <= (end ?? Infinity) && (gap.ended ?? Infinity) > at) found.push(/** @type {[string, Gap]} */ ([vm, gap]));
  return found;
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
const FAULTS = { host_crash: ["lost its power", "lost their power"], host_hang: ["stood still", "stood still"],
  power_off: ["was switched off", "were switched off"], partition: ["was cut off", "were cut off"], reboot: ["was restarted", "were restarted"] };

/** What failed, as a sentence without an end. @param {Run} run @param {Outage} outage */
export function causeOf({ about }, { hosts, rows, at, silences }) {
  const cause = rows[0]?.cause;
  if (cause === "guest-fault" && rows.every((row) => row.cause === cause))
    return rows.length === 1 ? `${short(rows[0].vm, 30)} crashed` : `${rows.length} VMs crashed`;
  const many = Number(hosts.length > 1), racks = new Set(hosts.map((host) => about.rack[about.hosts.indexOf(host)])), [rack] = racks,
    whole = racks.size === 1 && many && about.racks.length > 1 && about.rack.filter((/** @type {number} */ r) => r === rack).length === hosts.length;
  const fault = (about.faults ?? []).find((/** @type {any} */ { kind, began, targets }) =>
    kind in FAULTS && began <= at + 2 && began > at - 10 && targets.some((/** @type {string} */ target) => hosts.includes(target)));
  const words = (fault && FAULTS[/** @type {keyof typeof FAULTS} */ (fault.kind)]) ?? VERBS[/** @type {keyof typeof VERBS} */ (cause)]
    ?? (rows.length ? ["failed", "failed"] : silences.some(({ to }) => to == null) ? ["is silent", "are silent"] : ["was silent", "were silent"]);
  const who = whole ? `Rack ${about.racks[rack]}` : hosts.length > 2 ? `${hosts.length} hosts` : hosts.map((host) => short(host, 30)).join(" and ");
  return `${who} ${words[whole ? 0 : many]}`;
}
