/**
 * Figures of two runs, and sentences about what their difference brought.
 * @import { Run } from "./run.js"
 *
 * `now` VMs are down, `most` were at once, and `lost` is their total downtime. `back` is the longest time until all were
 * up again. `fullest` is the peak host demand. `loss` is the longest outage in words, `longest` its duration; `level` and
 * `summary` are those of health.
 * @typedef {{ now: number, most: number, lost: number, back: number,
 *   launched: boolean, used: number, fullest: number, moves: number | null, faults: number, alarms: number,
 *   loss: string, longest: number, level: string, summary: string }} Figures
 */
import { downAt, downtimeOf } from "./accounts.js";
import { clock, number, percent, plural, seconds } from "./format.js";
import { healthAt } from "./health.js";
import { exact, outagesUntil } from "./outages.js";
import { indexAt, isInUse } from "./run.js";

/**
 * Looks up the values of a run at an instant. `cluster/telemetry/state_history/health/running_totals.py` defines them.
 * @param {Run} run
 * @param {number} time
 * @returns {Figures}
 */
export function figures(run, time) {
  const until = Math.min(time, run.last), { level, summary } = healthAt(run, until);
  const begun = outagesUntil(run, until).flatMap(({ accounts }) => accounts),
    early = level === "ok" && downAt(run, until).length > 0;
  /** @param {string} name */
  const value = (name) => {
    const [at = 0, then = 0, growth = 0] = /** @type {number[][]} */ (run.about.totals[name]).findLast(([from]) => from <= until) ?? [];
    return then + growth * (until - at);
  };
  return { loss: begun.length ? downtimeOf(begun, until) : "", longest: value("longest"),
    level: early ? "outage" : level, summary: early ? "An outage is starting" : summary,
    now: value("down"), most: value("peak"), lost: value("lost"), back: value("recovery"), fullest: value("demand"),
    launched: until >= (run.about.launch_end ?? Infinity), used: run.frames[indexAt(run, until)]?.hostState.filter(isInUse).length ?? 0,
    moves: run.about.lacks ? null : value("moves"), faults: value("faults"), alarms: value("alarms") };
}

/** Demand of a host; frames have no more than 255 %. @param {number} share */
export const wanted = (share) => (share > 2.5 ? `over ${percent(2.5)}` : percent(share));

/** @param {number} n */
const stillDown = (n) => `${number(n)} ${n === 1 ? "is" : "are"} still down`;

/**
 * What the difference brought, in a sentence.
 * @param {Figures} a
 * @param {Figures} b
 * @param {string} one name of the first run
 * @param {string} two
 */
export function outcome(a, b, one, two) {
  if (!a.launched || !b.launched) return `${a.launched ? two : one} is still starting its VMs.`;
  if (!a.loss && !b.loss && !a.most && !b.most)
    return a.fullest === b.fullest
      ? "Neither run has had an outage."
      : `Peak host demand is ${wanted(a.fullest)} in ${one}, and ${wanted(b.fullest)} in ${two}.`;
  if (!a.most || !b.most || !a.loss !== !b.loss) {
    const said = (/** @type {Figures} */ f) => f.loss || (f.most ? `${plural(f.most, "VM")} went down` : "no outage");
    if (a.loss && b.loss) return `The longest outage lasted ${exact(a.longest)} in ${one}, and ${exact(b.longest)} in ${two}.`;
    return `In ${one}: ${said(a)}. In ${two}: ${said(b)}.`;
  }
  if (!a.now && !b.now) {
    const less = b.back - a.back, lost = b.lost - a.lost;
    if (Math.abs(less) >= 1) return `The longest recovery was ${seconds(Math.abs(less))} shorter in ${less > 0 ? one : two}.`;
    return Math.abs(lost) < 1
      ? `VMs recovered within ${seconds(a.back)} in both runs.`
      : `Total VM downtime is ${seconds(Math.abs(lost))} shorter in ${lost > 0 ? one : two}.`;
  }
  if (!a.now || !b.now) {
    const [well, done, ill, left] = !a.now ? [one, a, two, b] : [two, b, one, a];
    return `All VMs recovered within ${seconds(done.back)} in ${well}. In ${ill}, ${stillDown(left.now)}.`;
  }
  return a.now === b.now
    ? `${plural(a.now, "VM")} ${a.now === 1 ? "is" : "are"} down in both runs.`
    : `${plural(a.now, "VM")} ${a.now === 1 ? "is" : "are"} down in ${one}, and ${number(b.now)} in ${two}.`;
}

/**
 * The instant from which two runs with one past differ, and what was changed in each of them; `null` for other runs.
 * @param {Run} run
 * @param {Run} other
 * @returns {{ at: number, changes: [name: string, changes: string][] } | null}
 */
export function branchOf(run, other) {
  const { changes: _, ...here } = run.about.settings ?? {}, { changes: __, ...there } = other.about.settings ?? {};
  if (run.about.datacenter !== other.about.datacenter || Object.keys({ ...here, ...there }).some((name) => here[name] !== there[name]))
    return null;
  const sides = [[run, other], [other, run]].map(([one, two]) => {
    const common = new Set((two.about.changes ?? []).map(String));
    return { name: one.key, what: one.about.what, own: changesOf(one).filter((change) => !common.has(String(change))) };
  }).filter(({ own }) => own.length);
  if (!sides.length) return null;
  return { at: Math.min(...sides.flatMap(({ own }) => own.map(([at]) => at))),
    changes: sides.map(({ name, own, what }) => [name, what || own.map(([, change]) => change).join("; ")]) };
}

/** What was changed in a run, as a branch of another. @param {Run} run @returns {[at: number, what: string][]} */
const changesOf = (run) => run.about.changes ?? [];

/** Records store settings under these names, so they can't be reworded there. @type {{ [key: string]: string }} */
const SETTING_LABELS = { "interval of the hosts' reports": "heartbeat interval", "missed reports until a host is given up": "missed heartbeat limit" };
/** @param {string} key */
const settingLabel = (key) => SETTING_LABELS[key] ?? key;

/** In what the runs differ. Equal settings can draw different random faults. @param {Run} run @param {Run} other */
export function contrast(run, other) {
  const until = Math.min(run.last, other.last), [here, there] = [run, other].map(({ about }) => /** @type {any[]} */ (about.faults ?? [])
    .filter(({ began }) => began <= until).map(({ kind, targets, began }) => `${kind} ${targets} ${Math.round(began)}`).sort().join());
  const haveOtherFaults = here !== there && run.about.faults?.length && other.about.faults?.length && !branchOf(run, other);
  return `${otherSettings(run, other)}${haveOtherFaults ? " The runs had different faults." : ""}`;
}

/** In what the settings differ, in a sentence. @param {Run} run @param {Run} other */
function otherSettings(run, other) {
  const [a, b] = [run.about, other.about], one = run.key, two = other.key, branch = branchOf(run, other);
  if (branch) {
    const changed = branch.changes.map(([name, changes]) => `${name}: ${changes}.`);
    return `The runs are identical until ${clock(branch.at, a.starts)}. Then ${changed.join(" ")}`;
  }
  if (a.variant && b.variant && a.variant !== b.variant) return `The same run ${a.variant} (${one}) and ${b.variant} (${two}).`;
  if (a.datacenter !== b.datacenter)
    return `Two datacenters: ${a.datacenter} has ${plural(a.hosts.length, "host")}, ${b.datacenter} ${number(b.hosts.length)}.`;
  /** @type {{ [name: string]: string }[]} */
  const [here, there] = [a.settings ?? {}, b.settings ?? {}];
  if (!Object.keys(here).length || !Object.keys(there).length) return "At least one run was recorded without its settings.";
  const names = [...new Set([...Object.keys(here), ...Object.keys(there)])].filter((name) => here[name] !== there[name]);
  if (!names.length) return "Both runs have the same settings and seed.";
  const [key] = names, name = settingLabel(key), values = [here[key] ?? "none", there[key] ?? "none"];
  if (names.length === 1)
    return values.some((value) => value.startsWith("#")) // marks of long settings, which say only whether they are the same
      ? `Only one setting differs: ${name}.`
      : `Only one setting differs: ${name}. ${one}: ${values[0]}. ${two}: ${values[1]}.`;
  const more = names.length > 3 ? `, and ${number(names.length - 3)} more` : "";
  return `${number(names.length)} settings differ: ${names.slice(0, 3).map(settingLabel).join(", ")}${more}.`;
}
