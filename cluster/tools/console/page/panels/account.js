/**
 * What is down, with its reason and its expected end, and an account as one bar of phases.
 * @import { Account, Phase } from "../accounts.js"
 */
import { downtimeOf, estimateOn, lastToReturn, lostUntil, namesOf, phaseOn } from "../accounts.js";
import { exact } from "../outages.js";
import { h } from "../ui.js";

/** Groups of accounts that are explained; the others are counted. */
const MOST = 3;

/** Shapes of phases, with their meanings. */
export const SIGNS = { waits: "waiting for a timer", boots: "booting", stuck: "waiting for a repair or an operator", unexplained: "unexplained" };

/** @param {Phase} phase @returns {keyof typeof SIGNS} */
export function signOf({ cause, ending }) {
  if (cause === "guest-boot") return "boots";
  if (ending === "unknown") return "unexplained";
  return ending === "timer" ? "waits" : "stuck";
}

/** The first group has the `heading` and the bar. @param {Account[][]} groups of `downAt` @param {number} time @param {string} heading */
export function DownNow(groups, time, heading) {
  const rest = groups.slice(MOST).flat();
  return [groups.slice(0, MOST).map((group, row) => {
    const last = lastToReturn(group, time), vms = group.filter(({ kind }) => kind !== last.kind);
    const also = phaseOn(last, time).ending === "unknown" ? "Also down" : "Down for the same reason";
    return h("div.account", h(row ? "h3" : heading, downtimeOf(group, time)), RecoveryEstimate(last, time),
      vms.length > 0 && h("p.quiet", `${also}: ${namesOf(vms)[0]}`), !row && Bar(last, time));
  }), rest.length > 0 && h("p.quiet", `For other reasons, ${downtimeOf(rest, time)}.`)];
}

/** @param {Account} account @param {number} time */
export function RecoveryEstimate(account, time) {
  const estimate = estimateOn(account, time);
  if (!estimate) { // it was over before any sample showed it
    const { text, ending } = phaseOn(account, time), ended = account.phases.findLast((phase) => phase.text === text)?.ended;
    return h("p", h("b", "Now: "), text, ending === "timer" && ended != null && `, about ${span(ended - time)} left`);
  }
  const { now, due, end, then } = estimate, left = due != null && span(due - time);
  return [now.map((text) => h("p", h("b", "Now: "), text, left && !end && `, about ${left} left`)),
    then && h("p", h("b", "Then: "), then), end && h("p", h("b", "End: "), end, left && `, in about ${left}`)];
}

/** Time until an expected end, in the form of the server's words beside it. @param {number} s */
function span(s) {
  const whole = Math.max(1, Math.round(s)), parts = { h: Math.floor(whole / 3600), m: Math.floor(whole / 60) % 60, s: whole % 60 };
  return Object.entries(parts).map(([unit, count]) => (count ? `${count}${unit}` : "")).join("");
}

/** The downtime of an account until `time`, by cause. @param {Account} account @param {number} time */
export function Bar(account, time) {
  const causes = [...Map.groupBy(account.phases.filter(({ began }) => began <= time), ({ text }) => text)]
    .map(([text, phases]) => ({ text, sign: signOf(phases[0]), lost: lostUntil({ phases }, time) }));
  const total = lostUntil(account, time) || 1;
  return h("div.causes", h("p.quiet", account.need || `${account.name} downtime`),
    h("div.stack", causes.map(({ text, sign, lost }) => h(`i.part.${sign}`, { key: text, title: text, style: `flex-grow:${100 * lost / total}` }))),
    h("div.rows", causes.map(({ text, sign, lost }) => [h(`i.sign.${sign}`), h("b", exact(lost)), h("span", text)])));
}
