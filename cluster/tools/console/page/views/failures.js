/**
 * What is down now and why, and then one failure second by second.
 * @import { Account } from "../accounts.js"
 * @import { Failover, Gap } from "../outages.js"
 * @import { Page } from "../types.js"
 * @typedef {NonNullable<ReturnType<typeof read>>} Shown
 */
import { closestToUsers, downAt, downtimeOf, isAtRest, isOpen, lostUntil, phaseOn } from "../accounts.js";
import { takeoversUntil } from "../fault_tolerance.js";
import { clock, number, plural } from "../format.js";
import { columnsOf, short } from "../names.js";
import { healthAt } from "../health.js";
import { nothing } from "../notes.js";
import { exact, gapsByVm, outagesUntil, titleOf } from "../outages.js";
import { Bar, DownNow, SIGNS, signOf } from "../panels/account.js";
import { Takeovers } from "../panels/fault_tolerance.js";
import { Failures } from "../panels/outage.js";
import { isOver } from "../past.js";
import { serviceOf } from "../run.js";
import { h } from "../ui.js";

/** Rows until somebody asks for more. */
const MOST = 24, SERVICES = 8, BARS = 90, NAME = 20, FAILURES = 40;

/** The chosen failure, or that of what is down now, or else the last one. @param {Page} page */
function read({ run, time, state }) {
  const begun = outagesUntil(run, time), down = downAt(run, time);
  // Reports link to the second in which one of its outages began.
  const chosen = begun.find(({ key }) => key === state.failure)
    ?? begun.find(({ accounts }) => accounts.some(({ began }) => state.failure && Math.abs(began - Number(state.failure)) < 1));
  const outage = chosen ?? begun.find(({ accounts }) => accounts.includes(down[0]?.[0])) ?? begun.at(-1);
  if (!outage) return null;
  const end = Math.min(run.last, outage.end ?? run.last), accounts = outage.accounts.filter(({ began }) => began <= time);
  const vms = Map.groupBy(accounts.filter(({ kind }) => kind === "vm"), ({ name }) => name);
  /** @param {string} vm @param {number} from @param {number | null} to */
  const belongs = (vm, from, to) => vms.get(vm)?.some(({ began, ended }) => began <= (to ?? Infinity) && from <= (ended ?? Infinity));
  /** @type {Failover[]} */
  const failovers = (run.about.failovers ?? []).filter((/** @type {Failover} */ row) => row.detected <= time && belongs(row.vm, row.detected, row.ended));
  const gaps = [...vms.keys()].flatMap((vm) => (gapsByVm(run).get(vm) ?? [])
    .filter(({ began, ended }) => belongs(vm, began, ended)).map((gap) => /** @type {[string, Gap]} */ ([vm, gap])));
  return { begun, down, outage, accounts, vms, failovers, gaps, first: outage.at - 1, span: end - outage.at + 3 };
}

/** @param {Page} page */
export function main(page) {
  const shown = read(page), { time, run } = page;
  if (!shown) {
    const { level, summary } = healthAt(run, time);
    return level === "ok"
      ? nothing("No outages so far", run.live ? "Select a host on the map to inject a fault. Outages appear here, second by second." : "Users have seen no outages up to this point.")
      : nothing(summary, "No user-facing outage has been measured up to this point.");
  }
  const { down, outage, accounts } = shown, [worst] = closestToUsers(accounts, time);
  const lead = down.length
    ? DownNow(down, time, "p.say")
    : h("div.account", h("p.say", `${isAtRest(worst, worst.began) && isAtRest(worst, time) ? "" : `${titleOf(run, outage)}. `}${downtimeOf(accounts, time)}.`), Bar(worst, time));
  return h("div.sheet", lead, Lanes(page, shown));
}

/** Services, clients and VMs of a failure on one scale of seconds. @param {Page} page @param {Shown} shown */
function Lanes(page, shown) {
  const { run, time, state, go } = page, { outage, accounts, failovers, gaps, first, span } = shown;
  const share = (/** @type {number} */ t) => Math.max(0, Math.min(100, (t - first) / span * 100));
  /** @param {any[]} parts */
  const lane = (...parts) => h("div.lane", parts, time < first + span && h("i.later", { style: `left:${share(time)}%` }));
  // A lane also has the outages of other failures, so that nothing looks up while it was down.
  const inSight = Map.groupBy(/** @type {Account[]} */ (run.about.accounts).filter(({ began, ended }) => began < first + span && !isOver(ended, first)),
    ({ kind, name }) => `${kind} ${name}`);
  const takeovers = takeoversUntil(run, Math.min(time, first + span)).filter(({ ended, cause }) => ended >= first && cause !== "planned");
  const ways = new Map([...takeovers, ...failovers.filter(({ to, placed }) => to && isOver(placed, time))]
    .map(({ vm, from, to }) => [vm, `${short(from, 11)} → ${short(to, 11)}`]));
  /** @param {string} kind */
  const linesOf = (kind) => [...Map.groupBy(accounts.filter((each) => each.kind === kind), ({ name }) => name)]
    .map(([name, own]) => ({ kind, name, own, lost: own.reduce((sum, each) => sum + lostUntil(each, time), 0) }))
    .sort((a, b) => Number(b.name === state.vm) - Number(a.name === state.vm) || b.lost - a.lost);
  /** @param {ReturnType<typeof linesOf>[number]} line */
  const Line = ({ kind, name, own, lost }) => {
    const isVm = kind === "vm", open = own.find((each) => isOpen(each, time)), remark = open ? phaseOn(open, time).text : isVm ? ways.get(name) : own[0].need;
    const parts = inSight.get(`${kind} ${name}`)?.map((account) => account.phases.map((phase) =>
      h(`i.part.${signOf(phase)}`, { title: phase.text, class: !own.includes(account) && "other",
        style: `left:${share(phase.began)}%;width:${share(phase.ended ?? run.last) - share(phase.began)}%` })));
    return h(isVm ? "button.row" : "div.row", { key: `${kind} ${name}`, title: name, class: isVm && name === state.vm && "on",
      onclick: isVm && (() => go({ vm: name === state.vm ? null : name })) },
      h("span", short(name, NAME)), lane(parts), h("em", exact(lost)), h("em.way", { title: remark }, remark));
  };
  const services = linesOf("service"), vms = linesOf("vm"), longest = accounts.reduce((most, { name }) => Math.max(most, columnsOf(name)), 8);
  const went = new Set(takeovers.map(({ vm }) => vm)).size;
  return h("div.card.lanes", { style: `--name:${Math.min(NAME, longest) + 2}ch` },
    h("h2", titleOf(run, outage), h("small", `at ${clock(outage.at, run.about.starts)}`),
      went > 0 && h("small", `${plural(went, "protected VM")} failed over to ${went === 1 ? "its standby" : "their standbys"}.`)),
    h("div.axis", h("span", "Seconds since the failure"),
      h("div.lane", ticks(span).map((s) => h("small", { style: `left:${share(outage.at + s)}%` }, `${s}`)))),
    services.length > 0 && h("h3", "Services"), services.slice(0, state.all ? Infinity : SERVICES).map(Line),
    gaps.length > 0 && Clients(page, shown, lane),
    vms.length > 0 && h("h3", vms.length > 1 ? "VMs, slowest first" : "VM"), vms.slice(0, state.all ? Infinity : MOST).map(Line),
    (vms.length > MOST || services.length > SERVICES)
      && h("button.button", { onclick: () => go({ all: state.all ? null : "yes" }) }, state.all ? "Show fewer" : `Show all ${number(services.length + vms.length)}`),
    h("div.key", Object.entries(SIGNS).map(([sign, words]) => h("span", h(`i.sign.${sign}`), words))));
}

/** Clients without an answer, second by second, for each service. @param {Page} page @param {Shown} now @param {(...parts: any[]) => any} lane */
function Clients({ run, time }, { outage, gaps, first, span }, lane) {
  /** @type {Map<string, number>} */
  const watched = new Map();
  for (const [vm] of run.about.clients) watched.set(serviceOf(vm), (watched.get(serviceOf(vm)) ?? 0) + 1);
  const hit = [...Map.groupBy(gaps, ([vm]) => serviceOf(vm))].sort(([, a], [, b]) => b.length - a.length),
    bars = Math.min(BARS, Math.ceil(span)), step = span / bars;
  return [h("h3", "Clients getting no response"), hit.slice(0, SERVICES).map(([name, own]) => {
    const all = watched.get(name) ?? 1, clients = new Set(own.map(([, gap]) => gap.client)).size;
    const heights = Array.from({ length: bars }, (_, i) => {
      const from = first + i * step;
      // A gap begins at the last response, which came before the failure.
      return from > time || from + step / 2 < outage.at ? 0 : own.filter(([, { began, ended }]) => began < from + step / 2 && (ended ?? Infinity) > from + step / 2).length / all;
    });
    return h("div.row.service", { key: name, title: name }, h("span", short(name, NAME)),
      lane(heights.map((share, i) =>
        share > 0 && h("i.bar", { style: `left:${i / bars * 100}%;width:calc(${100 / bars}% - 1px);height:${Math.min(1, share) * 100}%` })
      )), h("em", `${number(clients)} of ${number(all)}`));
  }), hit.length > SERVICES && h("p.quiet", `${plural(hit.length - SERVICES, "more service was", "more services were")} less affected.`)];
}

/** @param {number} span */
const ticks = (span) => {
  const step = [1, 2, 5, 10, 20, 60, 120, 300, 600].find((s) => span / s <= (innerWidth < 700 ? 6 : 14)) ?? 1200 * Math.ceil(span / 12000);
  return Array.from({ length: Math.floor((span - 1) / step) + 1 }, (_, i) => i * step);
};

/** @param {Page} page */
export function side(page) {
  const shown = read(page), { time, state, go } = page;
  if (!shown) return Takeovers(page);
  const { begun, down, outage, accounts, vms, failovers } = shown, chosen = vms.get(state.vm ?? "")?.at(-1);
  // While something else is down, the view does not begin with the account of this failure.
  const isHidden = down.length > 0 && !accounts.includes(down[0][0]), account = chosen ?? (isHidden && closestToUsers(accounts, time)[0]);
  return [
    account && h("section", h("h2", "Where the time went"), Bar(account, time),
      chosen && h("div.acts", h("button.button", { onclick: () => go({ view: "map" }) }, "Show on map"))),
    Hosts(failovers, time),
    Takeovers(page),
    h("section", h("h2", "Failures so far"), Failures(page, begun.slice(-FAILURES), outage),
      begun.length > FAILURES && h("p.quiet", `${begun.length - FAILURES} earlier`)),
  ];
}

/** Hosts that took the VMs. @param {Failover[]} failovers @param {number} time */
function Hosts(failovers, time) {
  const placed = failovers.filter((row) => row.to && row.placed != null && row.placed <= time),
    taken = [...Map.groupBy(placed, (row) => row.to)].sort(([, a], [, b]) => b.length - a.length);
  return taken.length > 0 && h("section", h("h2", "New hosts", h("small", `${plural(taken.length, "host")} received ${plural(placed.length, "VM")}`)),
    h("div.rows.gaps", taken.slice(0, 8).map(([host, all]) => [h("span", { title: host }, short(host)), h("b", number(all.length)),
      h("em", all.length === 1 ? short(all[0].vm, 9) : "")])), taken.length > 8 && h("p.quiet", `and ${taken.length - 8} more`));
}
