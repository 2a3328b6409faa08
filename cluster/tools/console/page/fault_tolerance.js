/**
 * Fault-tolerant VMs at a second, as `cluster/telemetry/state_history/sections/fault_tolerance.py` records them, and their takeovers.
 * @import { Frame, Run } from "./run.js"
 *
 * @typedef {{ began: number, ended: number | null, name: string, state: string, reason: string | null, primary: string | null,
 *   standby: string | null, settings: { interval_s: number, timeout_s: number } }} FtPair
 * @typedef {{ at: number, checkpoints: number | null, interval: number, pause: number, delay: number, slowdown: number,
 *   heartbeatAge: number | null }} FtSample
 * @typedef {{ vm: string, from: string, to: string, cause: string, paused: number | null, ended: number }} Takeover
 * @typedef {{ vm: number, host: number, isReady: boolean }} Standby rows of its VM and of its own host
 */
import { seconds } from "./format.js";
import { presentAt } from "./inventory.js";
import { exact } from "./outages.js";
import { GONE } from "./run.js";

/** @type {{ [cause: string]: string }} */
const CAUSES = { "no-heartbeat": "its host stopped responding", "storage-less": "its host lost storage" };

/** Rows have rounded instants, which may be later than that of their own frame. */
const ROUNDING_S = .001;

/** @param {Run} run @param {number} time */
export const pairsAt = (run, time) => presentAt(/** @type {FtPair[] | undefined} */ (run.about.ft_pairs), time + ROUNDING_S);

/** The last measurement of a VM's checkpoints and heartbeat. @param {Run} run @param {string} vm @param {number} time @returns {FtSample | null} */
export function sampleAt(run, vm, time) {
  const [at, samples] = run.about.ft_samples?.findLast((/** @type {[number]} */ [taken]) => taken <= time + ROUNDING_S) ?? [];
  if (!samples || !Object.hasOwn(samples, vm)) return null;
  const [checkpoints, interval, pause, delay, slowdown, heartbeatAge] = samples[vm];
  return { at, checkpoints, interval, pause, delay, slowdown, heartbeatAge };
}

/** The standbys that hosts hold in a frame. @param {Run} run @param {Frame} frame @returns {Standby[]} */
export function standbysIn(run, frame) {
  const pairs = pairsAt(run, frame.time).filter(({ standby }) => standby);
  if (!pairs.length) return [];
  const { hosts, vms } = run.about, hostRows = new Map(hosts.map((name, row) => [name, row])), byName = new Map(pairs.map((pair) => [pair.name, pair]));
  /** @type {Standby[]} */
  const found = [];
  vms.forEach((name, vm) => {
    const pair = byName.get(name), host = hostRows.get(pair?.standby ?? "");
    if (pair && host !== undefined && (frame.vmState[vm] ?? GONE) !== GONE) found.push({ vm, host, isReady: pair.state !== "copying" });
  });
  return found;
}

/** Takeovers until a second, oldest first. @param {Run} run @param {number} time */
export const takeoversUntil = (run, time) =>
  /** @type {Takeover[]} */ (run.about.takeovers ?? []).filter(({ ended }) => ended <= time).sort((a, b) => a.ended - b.ended);

/** The VM's outage, if it has one, is exact: `paused` counts from the primary's last message. @param {Run} run @param {Takeover} takeover */
export function describeTakeover({ about }, { vm, cause, paused, ended }) {
  const outage = /** @type {import("./accounts.js").Account[]} */ (about.accounts ?? [])
    .find((each) => each.kind === "vm" && each.name === vm && each.began <= ended && (each.ended ?? Infinity) > ended - (paused ?? 0));
  const length = outage?.ended != null ? `down for ${exact(outage.ended - outage.began)}` : !outage && paused != null && `paused for up to ${seconds(paused)}`;
  const what = cause === "planned" ? "switched over to its standby" : "failed over to its standby";
  return [Object.hasOwn(CAUSES, cause) ? `${what}: ${CAUSES[cause]}` : what, length].filter(Boolean).join("; ");
}
