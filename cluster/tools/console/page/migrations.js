/**
 * Migrations as they were at one second. `cluster/telemetry/state_history/sections/moves.py` has the rows.
 * @import { Run } from "./run.js"
 * @typedef {[began: number, due: number, wire: number, zero?: number | null, took?: number]} Round a round copies what the VM
 *   has changed during the one before. `zero` and `took` are absent until they have been measured.
 * @typedef {{ vm_name: string, source: string, destination: string, outcome: string, task: string, evacuates: boolean,
 *   compression: string, forecast: { duration_s: number, downtime_s: number, rounds: number, raw_bytes: number },
 *   queued: number, started: number | null, ended: number | null, pause: number | null, rounds: Round[],
 *   result: { took: number, transfer: string[] } | null,
 *   now: { time: number, left: number, rate: number, throttle: number, ends: number | null } }} Move
 */

/** @param {Run} run @param {number} time @returns {Move[]} those that were requested by then, oldest first */
export const movesUntil = ({ about }, time) => (about.moves ?? []).filter((/** @type {Move} */ move) => move.queued <= time);

/** @param {Move} move @param {number} time @returns {"waits" | "moves" | "moved" | "stayed" | "cancelled"} */
export function stateAt({ started, ended, outcome }, time) {
  if (ended != null && ended <= time) return outcome === "moved" ? "moved" : outcome === "cancelled" ? "cancelled" : "stayed";
  return started != null && started <= time ? "moves" : "waits";
}

/** Why it did not move, as the manager says it. @param {Move} move */
export const reasonOf = ({ outcome }) => outcome.slice(outcome.indexOf(": ") + 2 || outcome.length);

/** Memory left to copy over time, as points of a line. @param {Move} move @returns {[time: number, left: number][]} */
export function course(move) {
  const { rounds, now, ended, outcome } = move;
  /** @type {[number, number][]} */
  const points = rounds.map(([began, due]) => [began, due]);
  if (outcome === "moved" && ended != null) points.push([ended, 0]);
  else if (points.length && now.time > points[points.length - 1][0]) points.push([now.time, now.left]);
  return points;
}

/** Bytes left to copy. @param {Move} move @param {number} time */
export function leftAt(move, time) {
  const points = course(move), next = points.findIndex(([at]) => at > time);
  if (!points.length) return move.forecast.raw_bytes;
  if (next === 0) return points[0][1];
  const [from, had] = points[next < 0 ? points.length - 1 : next - 1];
  if (next < 0) return move.ended == null ? Math.max(0, had - (time - from) * move.now.rate) : had;
  const [to, has] = points[next];
  return had + (has - had) * (time - from) / (to - from);
}

/** Share of the work that is done, by time as far as that is known. @param {Move} move @param {number} time */
export function shareAt(move, time) {
  const state = stateAt(move, time);
  if (state !== "moves" || move.started == null) return state === "waits" ? 0 : 1;
  const ends = move.ended ?? move.now.ends ?? move.started + move.forecast.duration_s;
  return Math.min(.99, (time - move.started) / Math.max(.1, ends - move.started));
}

/** Instant at which it is expected to end, or has ended. @param {Move} move */
export const endOf = ({ ended, now, started, forecast, queued }) =>
  ended ?? now.ends ?? (started ?? queued) + Math.max(1, forecast.duration_s);
