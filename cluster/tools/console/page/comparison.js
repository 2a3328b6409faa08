/**
 * Figures of two runs, and sentences about what their difference brought.
 * @import { Run } from "./run.js"
 *
 * `now` VMs do not run, `most` did not at once, and `lost` is their time together. `back` is the time until all of the
 * first outage ran again, `null` if they do not yet. `fullest` is what VMs want of the host with the highest demand.
 * `loss` is the longest outage in words, `longest` its duration; `level` and `summary` are those of health.
 * @typedef {{ now: number, most: number, lost: number, began: number | null, back: number | null, outages: number,
 *   launched: boolean, used: number, fullest: number, moves: number | null, faults: number, alarms: number,
 *   loss: string, longest: number, level: string, summary: string }} Figures
 */
import { closestToUsers, downtimeOf, isOpen } from "./accounts.js";
import { clock, number, percent, plural, seconds } from "./format.js";
import { healthAt } from "./health.js";
import { exact, lasted, outagesUntil } from "./outages.js";
import { ABANDONED, affectedVms, FROZEN, IN_USE, indexAt, LOST, WAITS, working } from "./run.js";

/** Numbers of VMs in a row of `counts`, which begins with its instant. @param {number[]} row */
const vms = (row) => row.slice(1);

/**
 * Number of rows whose instant has come.
 * @param {{ [name: string]: any }[] | undefined} rows
 * @param {string} name
 * @param {number} until
 */
const countOf = (rows, name, until) => (rows ?? []).filter((row) => row[name] != null && row[name] <= until).length;

/**
 * The same figures of every run, up to a second. VMs that boot after the launch, or since somebody started them, have
 * lost nothing: an outage begins when a VM is silent or waits for a host, and ends when all run.
 * @param {Run} run
 * @param {number} time
 * @returns {Figures}
 */
export function figures(run, time) {
  const until = Math.min(time, run.last), { level, summary } = healthAt(run, until);
  const begun = outagesUntil(run, until).flatMap(({ accounts }) => accounts), [worst] = closestToUsers(begun, until),
    early = level === "ok" && begun.some((account) => isOpen(account, until));
  /** @type {Figures} */
  const found = { loss: worst ? downtimeOf(begun, until) : "", longest: worst ? lasted(worst, until) : 0,
    level: early ? "outage" : level, summary: early ? "An outage is starting" : summary, now: 0, most: 0, lost: 0, began: null, back: null, outages: 0, launched: false, used: 0, fullest: 0,
    moves: null, faults: countOf(run.about.faults, "began", until), alarms: countOf(run.about.alarms, "raised", until) };
  let out = false, before = 0, down = 0, unsure = 0;
  for (const row of run.counts) {
    if (row[0] > until) break;
    const count = vms(row);
    // A VRM that starts again has yet to hear from its hosts: they only look silent.
    if (row.at(-1) && !healthAt(run, row[0]).lost_site) unsure = row[0] + 3 * run.about.interval;
    if (out) found.lost += down * (row[0] - before);
    [before, down] = [row[0], affectedVms(count)];
    found.launched ||= down === 0 && working(count) > 0;
    if (found.launched && !out && row[0] > unsure && count[LOST] + count[WAITS] + count[ABANDONED] + count[FROZEN] > 0) {
      out = true;
      found.outages++;
      found.began ??= row[0];
    }
    if (out && down === 0) {
      out = false;
      found.back ??= row[0] - (found.began ?? 0);
    }
    found.now = out ? down : 0;
    found.most = Math.max(found.most, found.now);
  }
  const frame = run.frames[indexAt(run, until)];
  if (frame) {
    found.used = frame.hostState.reduce((n, state) => n + Number(state === IN_USE), 0);
    found.fullest = Math.max(0, ...frame.hostDemand) / 100;
  }
  /** @type {{ outcome: string }[]} */
  const moves = run.about.moves ?? [];
  if (!run.about.lacks) found.moves = countOf(moves.filter((each) => each.outcome === "moved"), "ended", until);
  return found;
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
  if (!a.loss && !b.loss && !a.outages && !b.outages)
    return Math.abs(a.fullest - b.fullest) < .05
      ? "Neither run has had an outage."
      : `Peak host demand is ${wanted(a.fullest)} in ${one}, and ${wanted(b.fullest)} in ${two}.`;
  if (!a.outages || !b.outages || !a.loss !== !b.loss) {
    const said = (/** @type {Figures} */ f) => f.loss || (f.outages ? `${plural(f.most, "VM")} went down` : "no outage");
    if (a.loss && b.loss) return `The longest outage lasted ${exact(a.longest)} in ${one}, and ${exact(b.longest)} in ${two}.`;
    return `In ${one}: ${said(a)}. In ${two}: ${said(b)}.`;
  }
  if (a.back !== null && b.back !== null) {
    const less = b.back - a.back, lost = b.lost - a.lost;
    if (Math.abs(less) >= 1) return `VMs recovered ${seconds(Math.abs(less))} sooner in ${less > 0 ? one : two}.`;
    return Math.abs(lost) < 1
      ? `VMs recovered after ${seconds(a.back)} in both runs.`
      : `Total VM downtime is ${seconds(Math.abs(lost))} shorter in ${lost > 0 ? one : two}.`;
  }
  if (a.back !== null || b.back !== null) {
    const [well, done, ill, left] = a.back !== null ? [one, a, two, b] : [two, b, one, a];
    return `All VMs recovered after ${seconds(done.back ?? 0)} in ${well}. In ${ill}, ${stillDown(left.now)}.`;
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

/**
 * In what the runs differ, in a sentence.
 * @param {Run} run
 * @param {Run} other
 */
export function contrast(run, other) {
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
