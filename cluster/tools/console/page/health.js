/**
 * Health, and downtimes of services. `fusion/health/` defines them; the page only looks them up.
 * @import { Run } from "./run.js"
 * @typedef {{ began: number, ended: number | null, level: string, summary: string, problems: [level: string, text: string][],
 *   unanswered: number, lost_site: string }} Health
 * @typedef {{ name: string, began: number, ended: number | null, share: number, reason: string }} Downtime `share` of the users had answers
 */
import { percent } from "./format.js";
import { exact } from "./outages.js";
import { isOver, knownAt } from "./past.js";

/** @type {Health} */
const UNKNOWN = { began: 0, ended: null, level: "unknown", summary: "Health is not known yet", problems: [], unanswered: 0, lost_site: "" };

/** @param {Run} run @param {number} time @returns {Health} */
export const healthAt = ({ about }, time) => knownAt(about.health, time) ?? UNKNOWN;

/** Downtimes of each service that has had one. @param {Run} run @returns {Map<string, Downtime[]>} */
export const downtimes = ({ about }) => Map.groupBy(/** @type {Downtime[]} */ (about.downtimes ?? []), ({ name }) => name);

/** @param {Downtime[] | undefined} own @param {number} time */
export const downAt = (own, time) => own?.find(({ began, ended }) => began <= time && !isOver(ended, time));

/** Time without answers until `time`, weighted with the share of the users. @param {Run} run @param {Downtime[]} own @param {number} time */
export const lostUntil = ({ first }, own, time) =>
  own.reduce((sum, { began, ended, share }) => sum + Math.max(0, Math.min(time, ended ?? time) - Math.max(began, first)) * (1 - share), 0);

/** Time lost, and what the objective allows in the time that is shown. @param {Run} run @param {string} name @param {number} lost @param {number} time */
export function againstObjective({ about, first }, name, lost, time) {
  const objective = about.service_specs?.find((/** @type {{ name: string }} */ spec) => spec.name === name)?.objective;
  if (objective == null) return `${exact(lost)} lost`;
  const share = objective > .99 ? `${Number((objective * 100).toFixed(4))}\u00a0%` : percent(objective);
  return `${exact(lost)} of downtime; its objective of ${share} allows ${exact((1 - objective) * Math.max(0, time - first))}`;
}
