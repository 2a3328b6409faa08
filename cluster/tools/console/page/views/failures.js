/**
 * Failures second by second: who had no answer, and where each VM went.
 * @import { Page } from "../types.js"
 * @import { Failover, Gap, Outage } from "../outages.js"
 */
import { clock, groupInWords, number, plural, short } from "../format.js";
import { nothing } from "../notes.js";
import { againstObjective, downtimes, healthAt, totalsOf } from "../health.js";
import { causeOf, exact, faultOf, gapOf, lasted, lossOf, outageAt, outages, phaseAt, phasesOf, takeovers } from "../outages.js";
import { isOver } from "../past.js";
import { serviceOf } from "../run.js";
import { h } from "../ui.js";

/** Rows until somebody asks for more. */
const MOST = 24, SERVICES = 8, BARS = 90, NAME = 20, FAULTS = 4;

/** @typedef {{ row: Failover, gap: Gap | null, took: number | null }} Line `took` is `null` until it is over */

/** Everything about the chosen failure, on one scale of seconds. @param {Page} page */
function read({ run, time, state }) {
  const outage = outageAt(run, time, state.failure);
  if (!outage) return null;
  const { gaps } = outage, end = Math.min(run.last, outage.end ?? run.last);
  /** @type {Line[]} */
  const lines = outage.rows.map((row) => {
    const gap = gapOf(run, row), from = gap ? gap.began : row.last_seen ?? row.detected, to = gap ? gap.ended : row.running;
    return { row, gap, took: to != null && to <= time ? to - from : null };
  });
  lines.sort((a, b) => (b.took ?? Infinity) - (a.took ?? Infinity) || a.row.vm.localeCompare(b.row.vm, "en", { numeric: true }));
  const chosen = lines.findIndex(({ row }) => row.vm === state.vm);
  if (chosen > 0) lines.unshift(...lines.splice(chosen, 1));
  return { outage, lines, end, over: outage.rows.every((row) => isOver(row.running ?? row.ended, time)), first: outage.at - 1, span: end - outage.at + 3,
    gaps };
}

/** @param {Page} page */
export function main(page) {
  const now = read(page), { time, run, state, go } = page;
  if (!now) {
    const { level, summary } = healthAt(run, time);
    return level === "ok"
      ? nothing("No outage so far", run.live ? "Choose a host on the map to inject a fault. Every outage appears here, second by second." : "Users have had no outage up to this second.")
      : nothing(summary, "No outage of users is measured up to this second.");
  }
  const { outage, lines, first, span, gaps } = now, share = (/** @type {number} */ t) => Math.max(0, Math.min(100, (t - first) / span * 100)),
    left = (/** @type {number} */ t) => `${share(t)}%`;
  /** @param {string} kind @param {number | null} from @param {number | null} to */
  const part = (kind, from, to) => from != null && (to ?? Infinity) > from
    && h(`i.part.${kind}`, { style: `left:${left(from)};width:${share(to ?? time) - share(from)}%` });
  /** @param {any[]} parts */
  const lane = (...parts) => h("div.lane", parts, time < first + span && h("i.later", { style: `left:${left(time)}` }));
  const shown = state.all ? lines : lines.slice(0, MOST), totals = totalsOf(run), down = downtimes(run);
  const longest = Math.max(8, ...shown.map(({ row }) => row.vm.length));
  return h("div.sheet", Sentence(page, now),
    h("div.card.lanes", { style: `--name:${Math.min(NAME, longest) + 2}ch` },
      h("div.axis", h("span", "Seconds since the failure"),
        h("div.lane", ticks(span).map((s) => h("small", { style: `left:${left(outage.at + s)}` }, `${s}`)))),
      outage.services.length > 0 && h("h3", "Services", h("span.quiet", "time in which not all users had answers")),
      outage.services.slice(0, state.all ? Infinity : SERVICES).map((period) => {
        const { name, began, ended } = period, own = down.get(name) ?? [], said = againstObjective(run, name, totals(name, time), time);
        return h("div.row", { key: `${name} ${began}`, title: `${name}: ${said}` }, h("span", short(name, NAME)),
          lane(own.filter((step) => step.began >= began && step.began < (ended ?? Infinity)).map((step) => part(step.share ? "partly" : "down", step.began, step.ended))),
          h("em", began > time ? "…" : exact(lasted(period, time))), h("em.way", groupInWords(own.find((step) => step.began === began)?.reason ?? "")));
      }),
      outage.services.length > SERVICES && !state.all && h("button.button", { onclick: () => go({ all: "yes" }) }, `Show all ${number(outage.services.length)} services`),
      gaps.length > 0 && Services(page, now, lane),
      outage.freezes.length > 0 && h("h3", "VMs that their hosts froze"),
      outage.freezes.map((period) => h("div.row", h("span", plural(period.vms, "VM")), lane(part("down", period.began, period.ended)), h("em", exact(lasted(period, time))))),
      lines.length > 0 && h("h3", lines.length > 1 ? "VMs, the slowest first" : "VM", h("span.quiet", gaps.length ? "time without an answer" : "time until it runs")),
      shown.map(({ row, gap, took }) => {
        const phase = phaseAt(row, time), off = phase === "stays off", end = off ? row.ended : null, here = row.placed != null && row.placed <= time;
        return h("button.row", { key: `${row.vm} ${row.detected}`, class: row.vm === state.vm && "on", title: titleOf(row),
          onclick: () => go({ vm: row.vm === state.vm ? null : row.vm }) }, h("span", short(row.vm, NAME)),
          lane(part("silent", row.last_seen ?? row.detected, row.detected), part("waits", row.detected, row.started ?? end), part("boots", row.started, row.running == null ? end : Math.max(row.running, gap?.ended ?? 0))),
          h("em", off ? "stays off" : took == null ? "…" : exact(took)), h("em.way", `${short(row.from, 11)} → ${off ? "nowhere" : here ? short(row.to, 11) : "…"}`));
      }),
      lines.length > MOST
        && h("button.button", { onclick: () => go({ all: state.all ? null : "yes" }) },
          state.all ? `Show the slowest ${MOST}` : `Show all ${number(lines.length)} VMs`),
      outage.silences.length > 0 && h("h3", "Hosts that were silent", h("span.quiet", "their VMs stayed there")),
      outage.silences.slice(0, MOST).map(({ name: host, began: from, ended: to, vms }) =>
        h("div.row", { key: `${host} ${from}`, title: host }, h("span", short(host, NAME)), lane(part("silent", from, to)), h("em", to != null && to <= time ? exact(to - from) : "…"),
          h("em.way", plural(vms, "VM")))),
      lines.length > 0 && h("div.key", h("span", h("i.sign.silent"), "silent"), h("span", h("i.sign.waits"), "waits for a host"), h("span", h("i.sign.boots"), "boots there"))));
}

/** What the failure was, how far its end is, and what clients noticed. @param {Page} page @param {NonNullable<ReturnType<typeof read>>} now */
function Sentence({ run, time }, { outage, lines, over, gaps }) {
  const all = new Set(lines.map(({ row }) => row.vm)).size, phases = lines.map(({ row }) => phaseAt(row, time)),
    back = phases.filter((phase) => phase === "runs").length, off = phases.filter((phase) => phase === "stays off").length,
    lasts = exact(over ? Math.max(0, ...lines.map(({ row, took }) => took ?? (row.running == null ? 0 : row.running - (row.last_seen ?? row.detected)))) : time - outage.at);
  const vms = lines.length
    ? over
      ? off
        ? `${back ? `${number(back)} of ${plural(all, "VM")} ran again after ${lasts}, ` : ""}${number(off)} ${back ? "" : off === 1 ? "VM " : "VMs "}${off === 1 ? "stays" : "stay"} off${whyOff(lines)}.` : all === 1 ? `Its VM ran again after ${lasts}.` : `${all === 2 ? "Both VMs" : `All ${number(all)} VMs`} ran again, the slowest after ${lasts}.`
      : `${number(back)} of ${plural(lines.length, "VM")} ${back === 1 ? "runs" : "run"} again after ${lasts}.`
    : "";
  const ofUsers = outage.worst.kind === "service" || !vms;
  const went = takeovers(run.about).filter(({ at }) => at >= outage.at - 1 && at <= Math.min(time, outage.end ?? time)).length;
  const watched = run.about.clients?.length ?? 0, hit = new Set(gaps.map(([, gap]) => gap.client)).size,
    still = gaps.filter(([, { began, ended }]) => began <= time && !(ended != null && ended <= time)).length,
    longest = Math.max(0, ...gaps.map(([, { began, ended }]) => Math.min(time, ended ?? time) - began));
  return h("p.say", `${causeOf(run, outage)}. ${ofUsers ? `${lossOf(outage, time)}.` : vms}`, ofUsers && vms && h("small", vms),
    outage.faults.some((fault) => faultOf(run, fault) !== causeOf(run, outage)) && h("small", `${outage.faults.length > 1 ? "Injected faults" : "Injected fault"} · ${outage.faults.slice(0, FAULTS).map((fault) => faultOf(run, fault)).join(" · ")}${
      outage.faults.length > FAULTS ? ` and ${number(outage.faults.length - FAULTS)} more` : ""}`),
    watched > 0
      && h("small", hit
        ? `${number(hit)} of ${plural(watched, "client")} had no answer, the longest for ${exact(longest)}${still ? `; ${number(still)} still ${still === 1 ? "waits" : "wait"}` : ""}.`
        : "Clients noticed nothing."),
    went > 0 && h("small", `${plural(went, "protected VM")} failed over at once to ${went === 1 ? "its standby" : "their standbys"}.`));
}

/** Clients without an answer, second by second, for each service. @param {Page} page @param {NonNullable<ReturnType<typeof read>>} now @param {(...parts: any[]) => any} lane */
function Services({ run, time }, { gaps, first, span }, lane) {
  /** @type {Map<string, number>} */
  const watched = new Map();
  for (const [vm] of run.about.clients) watched.set(serviceOf(vm), (watched.get(serviceOf(vm)) ?? 0) + 1);
  const hit = [...Map.groupBy(gaps, ([vm]) => serviceOf(vm))].sort(([, a], [, b]) => b.length - a.length),
    bars = Math.min(BARS, Math.ceil(span)), step = span / bars;
  return [h("h3", "Clients without an answer"), hit.slice(0, SERVICES).map(([name, own]) => {
    const all = watched.get(name) ?? 1, clients = new Set(own.map(([, gap]) => gap.client)).size;
    const heights = Array.from({ length: bars }, (_, i) => {
      const from = first + i * step;
      return from > time ? 0 : own.filter(([, { began, ended }]) => began < from + step / 2 && (ended ?? Infinity) > from + step / 2).length / all;
    });
    return h("div.row.service", { key: name, title: name }, h("span", short(name, NAME)),
      lane(heights.map((share, i) =>
        share > 0 && h("i.bar", { style: `left:${i / bars * 100}%;width:calc(${100 / bars}% - 1px);height:${Math.min(1, share) * 100}%` })
      )), h("em", `${number(clients)} of ${number(all)}`));
  }), hit.length > SERVICES && h("p.quiet", `${plural(hit.length - SERVICES, "more service was", "more services were")} less affected.`)];
}

/** The reason that all VMs share which are not started again. @param {Line[]} lines */
function whyOff(lines) {
  const why = new Set(lines.filter(({ row }) => row.outcome.startsWith("gave up: ")).map(({ row }) => row.outcome.slice(9))), [first] = why;
  return why.size === 1 ? `: ${first}` : "";
}

/** @param {Failover} row */
const titleOf = ({ vm, from, to, outcome, attempts }) => `${vm}: ${from} → ${to || "no host"}, ${outcome}${attempts > 1 ? `, after ${attempts} attempts` : ""}`;

/** @param {number} span */
const ticks = (span) => {
  const step = [1, 2, 5, 10, 20, 60, 120, 300, 600].find((s) => span / s <= (innerWidth < 700 ? 6 : 14)) ?? 1200;
  return Array.from({ length: Math.floor((span - 1) / step) + 1 }, (_, i) => i * step);
};

/** A failover whose present phase ends at `time`, so that a long wait counts before it is over. @param {Failover} row @param {number} time */
function untilNow(row, time) {
  const phase = phaseAt(row, time);
  return phase === "waits" ? { ...row, started: time } : phase === "boots" ? { ...row, running: time } : row;
}

/** The phases of `fusion failover list`, in three steps. @type {[kind: string, name: string, phases: number[], why: string][]} */
const STEPS = [["silent", "Silent", [0], "Heartbeats are missing, and storage confirms that the host is dead."],
  ["waits", "Waits", [1, 2, 3], "Storage fences the old instances, so that they cannot write. Then each VM gets a new host."],
  ["boots", "Boots", [4, 5], "The VM starts, and its clients get answers."]];

/** @param {Page} page */
export function side(page) {
  const now = read(page), { time, run, state, go } = page;
  if (!now) return null;
  const { lines, over, outage } = now, chosen = lines.find(({ row }) => row.vm === state.vm), of = chosen ? [chosen] : lines,
    phases = of.map(({ row, gap }) => phasesOf(untilNow(row, time), gap, time)), others = outages(run).filter(({ at }) => at <= time).reverse();
  /** @param {number[]} which */
  const mean = (which) => {
    const ended = phases.filter((all) => which.some((i) => all[i] != null));
    return ended.length ? ended.reduce((sum, all) => sum + which.reduce((own, i) => own + (all[i] ?? 0), 0), 0) / ended.length : null;
  };
  return [
    lines.length > 0 && h("section",
      h("h2", "Where the time went", h("small", chosen ? chosen.row.vm : lines.length === 1 ? lines[0].row.vm : over ? "Mean of all VMs" : "Mean of all VMs so far")),
      STEPS.map(([kind, name, which, why]) => {
        const took = mean(which);
        return h("div.step", h(`i.sign.${kind}`), h("b", name), h("b.push", took == null ? "not yet" : exact(took)), h("p.quiet", why));
      }),
      chosen && h("div.acts", h("button.button", { onclick: () => go({ view: "map", host: chosen.row.to || null }) }, `Show ${chosen.row.to || "it"} on the map`))),
    lines.length > 0 && Hosts(lines, time),
    others.length > 0 && h("section", h("h2", "Failures so far"),
      h("div.list", others.slice(0, 40).map((each) =>
        h("button.item", { key: each.key, class: each === outage && "on", onclick: () => go({ failure: each.key, vm: null, all: null }) },
          h("b", causeOf(run, each)), h("span.push", clock(each.at, run.about.starts)),
          h("small", lossOf(each, time)))
      )), others.length > 40 && h("p.quiet", `${others.length - 40} before that`)),
  ];
}

/** Hosts that took the VMs. @param {Line[]} lines @param {number} time */
function Hosts(lines, time) {
  const placed = lines.filter(({ row }) => row.to && row.placed != null && row.placed <= time),
    taken = [...Map.groupBy(placed, ({ row }) => row.to)].sort(([, a], [, b]) => b.length - a.length);
  return taken.length > 0 && h("section", h("h2", "New hosts", h("small", `${plural(taken.length, "host")} took ${plural(placed.length, "VM")}`)),
    h("div.rows.gaps", taken.slice(0, 8).map(([host, all]) => [h("span", { title: host }, short(host)), h("b", number(all.length)),
      h("em", all.length === 1 ? short(all[0].row.vm, 9) : "")])), taken.length > 8 && h("p.quiet", `and ${taken.length - 8} more`));
}
