/**
 * Failures with their accounts, as `cluster/telemetry/state_history/health/failures.py` groups them.
 * @import { Account } from "./accounts.js"
 * @import { Run } from "./run.js"
 *
 * @typedef {{ vm: string, from: string, to: string, cause: string, outcome: string, attempts: number, last_seen: number | null,
 *   detected: number, fenced: number | null, queued: number | null, placed: number | null, started: number | null,
 *   running: number | null, ended: number | null }} Failover
 * @typedef {{ client: number, began: number, ended: number | null }} Gap time in which a client had no answer
 *
 * `end` is `null` while something is still down. `hosts` have failed without an injected fault.
 * @typedef {{ key: string, at: number, end: number | null, accounts: Account[], hosts: string[],
 *   faults: { kind: string, targets: string[] }[] }} Outage
 */
import { whom, wordsOf } from "./fault_words.js";
import { plural, seconds } from "./format.js";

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
export const outages = once(collect, ({ outages, accounts }) => [outages, accounts]);

/** @param {Run} run @returns {Outage[]} */
function collect({ about, tables }) {
  /** @type {Outage[]} */
  const found = (about.outages ?? []).map((/** @type {any} */ row) => {
    const accounts = row.accounts.map((/** @type {string} */ key) => tables.accounts?.get(key)).filter(Boolean);
    return { ...row, key: String(Math.round(row.began)), at: row.began, end: row.ended, accounts };
  });
  return found.filter(({ accounts }) => accounts.length).sort((a, b) => a.at - b.at);
}

/** The failures that have begun. @param {Run} run @param {number} time */
export const outagesUntil = (run, time) => outages(run).filter(({ accounts }) => accounts[0].began <= time);

export const gapsByVm = once(collectGaps, ({ gaps, clients }) => [gaps, clients]);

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

/** A fault with its targets: any kind has words. @param {Run} run @param {Outage["faults"][number]} fault */
function faultOf({ about }, { kind, targets }) {
  const who = whom(targets, about), words = kind.replaceAll("_", " ").replace(/\b(vrm|vlan)\b/, (word) => word.toUpperCase());
  const { event } = wordsOf({ kind });
  if (event && targets.length === 1) return `${who} ${event}`;
  return `${capital(words)}${targets.length && targets[0] !== "vrm" ? `: ${who}` : ""}`;
}

/** Title of a failure: its faults and dead hosts, or else its first wait. @param {Run} run @param {Outage} outage */
export function titleOf(run, { faults, hosts, accounts }) {
  const parts = faults.map((fault) => faultOf(run, fault));
  if (hosts.length) parts.push(`Failure of ${whom(hosts, run.about)}`);
  if (parts.length > 2) return `${parts[0]}, and ${plural(parts.length - 1, "more fault")}`;
  return parts.join(" · ") || accounts[0].phases[0].text;
}

/** @param {string} text */
const capital = (text) => text[0].toUpperCase() + text.slice(1);
