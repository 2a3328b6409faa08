/**
 * Accounts of outages at any instant. Causes and their words come from `cluster/telemetry/state_history/accounts/rows.py`.
 * @import { Run } from "./run.js"
 *
 * `weight` is the share of the users without answers. The stored key `outlooks` has the recovery estimates:
 * what an account waited for, each from its beginning on.
 * @typedef {{ cause: string, ending: string, text: string, began: number, ended: number | null, weight: number }} Phase
 * @typedef {{ began: number, now: string[], due: number | null, returns: number | null, end: string, then: string,
 *   waits: { vm: string, cause: string, subject: string }[] }} RecoveryEstimate
 *
 * One uninterrupted outage. If the names of its VMs are unknown, `vms` has their number.
 * @typedef {{ kind: "service" | "vm", name: string, began: number, ended: number | null, need: string, vms?: number,
 *   phases: Phase[], outlooks: RecoveryEstimate[] }} Account
 */
import { plural } from "./format.js";
import { short } from "./names.js";
import { exact, lasted } from "./outages.js";
import { isOver } from "./past.js";

/** @param {Account} account @param {number} time */
export const isOpen = ({ began, ended }, time) => began <= time && !isOver(ended, time);

/** @param {Account} account @param {number} time */
export const phaseOn = ({ phases }, time) => phases.findLast(({ began }) => began <= time) ?? phases[0];

/** Whether it is the account of a VM that isn't meant to be running. @param {Account} account @param {number} time */
export const isAtRest = (account, time) => account.kind === "vm" && phaseOn(account, time).cause === "order";

/** @param {Account} account @param {number} time @returns {RecoveryEstimate | undefined} */
export const estimateOn = ({ outlooks: estimates }, time) => estimates.findLast(({ began }) => began <= time + .001) ?? estimates[0];

/** @param {{ phases: Phase[] }} account @param {number} time */
export const lostUntil = ({ phases }, time) => phases.reduce((sum, phase) => sum + lasted(phase, time) * phase.weight, 0);

/** Services first, and of each kind the longest outage. @param {number} time @returns {(a: Account, b: Account) => number} */
const byUrgency = (time) => (a, b) => Number(a.kind === "vm") - Number(b.kind === "vm") || lasted(b, time) - lasted(a, time);

/** The accounts of services, or else those of VMs; the longest first. @param {Account[]} accounts @param {number} time */
export function closestToUsers(accounts, time) {
  const begun = accounts.filter(({ began }) => began <= time).sort(byUrgency(time));
  return begun.filter(({ kind }) => kind === begun[0].kind);
}

/** All that is down at an instant, in groups that wait for the same; the most urgent first. @param {Run} run @param {number} time */
export function downAt({ about }, time) {
  const open = /** @type {Account[]} */ (about.accounts ?? []).filter((it) => isOpen(it, time) && !isAtRest(it, time)).sort(byUrgency(time));
  return [...Map.groupBy(open, (account) => {
    const estimate = estimateOn(account, time), wait = estimate?.waits[0];
    return wait ? `${wait.cause} ${wait.subject === wait.vm ? "" : wait.subject} ${estimate.end && estimate.end + estimate.due}` : phaseOn(account, time).cause;
  }).values()];
}

/** The account that speaks for a group, as in `fusion status`. @param {Account[]} group @param {number} time */
export function lastToReturn(group, time) {
  const returns = (/** @type {Account} */ account) => estimateOn(account, time)?.returns ?? Infinity;
  return closestToUsers(group, time).reduce((last, account) => (returns(account) > returns(last) ? account : last));
}

/** Names of accounts of one kind, or their number. @param {Account[]} accounts @returns {[words: string, count: number]} */
export function namesOf(accounts) {
  const names = [...new Set(accounts.filter(({ vms }) => !vms).map(({ name }) => name))];
  const count = accounts.reduce((most, { vms = 0 }) => Math.max(most, vms), names.length);
  if (count > 2 || count > names.length) return [plural(count, accounts[0].kind === "vm" ? "VM" : "service"), count];
  return [names.sort().map((name) => short(name, 30)).join(" and "), count];
}

/** Who of `accounts` is down, or else was, and for how long. @param {Account[]} accounts @param {number} time */
export function downtimeOf(accounts, time) {
  const failed = accounts.filter((it) => it.began <= time && !(isAtRest(it, it.began) && isAtRest(it, time))), all = failed.length ? failed : accounts;
  const open = all.filter((it) => isOpen(it, time)), named = closestToUsers(open.length ? open : all, time);
  const [who, count] = namesOf(named), verbs = open.length ? ["has been", "have been"] : ["was", "were"];
  const isPartial = named.every(({ phases }) => phases.every(({ began, weight }) => began > time || weight < 1));
  return `${who} ${verbs[Number(count > 1)]} ${isPartial ? "partly " : ""}${failed.length ? "down" : "stopped by an operator"} for ${named.length > 1 ? "up to " : ""}${exact(lasted(named[0], time))}`;
}
