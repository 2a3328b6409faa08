/**
 * Health, and downtimes of services. `fusion/health/` defines them; the page only looks them up.
 * @import { Run } from "./run.js"
 * @import { Service } from "./rows.js"
 * @typedef {{ lost: number, unmeasured: number }} Totals
 * @typedef {{ began: number, ended: number | null, level: string, summary: string, problems: [level: string, text: string, ofAccounts: boolean][],
 *   recent_outages: [heading: string, lost: number, ended: number, falling?: number][], unanswered: number, lost_site: string }} Health
 * @typedef {{ name: string, began: number, ended: number | null, share: number, reason: string }} Downtime `share` of the users had answers
 */
import { exact } from "./outages.js";
import { isOver, knownAt } from "./past.js";

/** @type {Health} */
const UNKNOWN = { began: 0, ended: null, level: "unknown", summary: "Health is not yet known", problems: [], recent_outages: [], unanswered: 0, lost_site: "" };

/** @param {Run} run @param {number} time @returns {Health} */
export const healthAt = (run, time) => run.jumpAt(time) ? { ...UNKNOWN, summary: "Health is unknown" } : knownAt(run.about.health, time) ?? UNKNOWN;

/** Hosts of the alarms of a name that are active at an instant. @param {Run} run @param {string} alarm @param {number} time @returns {string[]} */
export const alarmed = ({ about }, alarm, time) => /** @type {any[]} */ (about.alarms ?? [])
  .filter(({ name, raised, cleared }) => name === alarm && raised <= time && !isOver(cleared, time)).map(({ host }) => host);

/** Downtimes of each service that has had one. @param {Run} run @returns {Map<string, Downtime[]>} */
export const downtimes = ({ about }) => Map.groupBy(/** @type {Downtime[]} */ (about.downtimes ?? []), ({ name }) => name);

/** Rows of the states of each service. @param {Run} run @returns {Map<string, Service[]>} */
export const serviceRows = ({ about }) => Map.groupBy(/** @type {Service[]} */ (about.services ?? []), ({ name }) => name);

/**
 * Returns a function for the lost and the unmeasured time of a service until an instant.
 * @param {Run} run @returns {(name: string, time: number) => Totals}
 */
export function totalsOf(run) {
  const rows = serviceRows(run);
  return (name, time) => {
    const row = rows.get(name)?.find(({ began, ended }) => began <= time && !isOver(ended, time));
    if (!row) return { lost: 0, unmeasured: 0 };
    const passed = time - row.began;
    return { lost: row.lost + passed * row.rates[0], unmeasured: row.unmeasured + passed * row.rates[1] };
  };
}

const HUNDREDTHS = new Intl.NumberFormat("en-US", { minimumFractionDigits: 2, maximumFractionDigits: 2 });

/**
 * Lost time, and the share of the error budget that it has used.
 * @param {Run} run @param {string} name @param {Totals} totals
 */
export function againstObjective({ about }, name, { lost, unmeasured }) {
  const { objective, has_objective } = about.service_specs?.find((/** @type {{ name: string }} */ spec) => spec.name === name) ?? {},
    unknown = `${exact(unmeasured)} not measured`;
  if (unmeasured && !lost) return unknown;
  if (objective == null) return `${exact(lost)} lost`;
  const remark = unmeasured ? `, ${unknown}` : "";
  if (!has_objective) return `${exact(lost)} of downtime${remark}`;
  const [budget, title] = about.error_budgets[name], used = lost / budget,
    tiny = unmeasured ? "more than 0" : lost ? "< 0.01" : "0",
    share = used < .00005 ? tiny : `${unmeasured ? "at least " : ""}${HUNDREDTHS.format(100 * used)}`;
  return `${exact(lost)} of downtime (${share}\u00a0% of its ${title})${remark}`;
}
