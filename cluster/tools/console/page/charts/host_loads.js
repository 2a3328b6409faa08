/**
 * CPU loads of a cluster's hosts over time, with a legend that names every line.
 * @import { Plan } from "../rows.js"
 * @import { Frame } from "../run.js"
 * @import { Page } from "../types.js"
 * @import { Lines, Pen } from "./lines.js"
 * @typedef {{ label: string, host?: string, pen: Pen, load: (frame: Frame) => number }} Series
 */
import { LINE_COLOURS } from "../canvas.js";
import { select } from "../fields.js";
import { clock, percent } from "../format.js";
import { short } from "../names.js";
import { isInUse } from "../run.js";
import { h } from "../ui.js";
import { drawLines } from "./lines.js";

/** Hosts that can each have a line: every colour once solid and once dashed. */
const MOST_LINES = 2 * LINE_COLOURS;
const POINTS = 300;
const SUMMARY = ["Highest", "Mean", "Lowest"];

/** The summary of each frame, for the cluster that it was last made for. @type {WeakMap<Frame, { firstHost: number, loads: number[] }>} */
const summaries = new WeakMap();

/** Returns the highest, mean and lowest load of the `hosts` that are in use. @param {Frame} frame @param {number[]} hosts */
function summaryOf(frame, hosts) {
  const kept = summaries.get(frame);
  if (kept?.firstHost === hosts[0]) return kept.loads;
  const all = hosts.filter((host) => isInUse(frame.hostState[host])).map((host) => frame.hostDemand[host] / 100);
  const loads = all.length ? [Math.max(...all), all.reduce((sum, load) => sum + load) / all.length, Math.min(...all)] : [0, 0, 0];
  summaries.set(frame, { firstHost: hosts[0], loads });
  return loads;
}

/** A line for each host; in a large cluster, the summary and the selected host. @param {Page} page @param {number[]} hosts @returns {Series[]} */
function seriesOf({ run: { about }, host: selected }, hosts) {
  const hasSelected = hosts.includes(selected);
  /** @type {(host: number, pen: Pen) => Series} */
  const ofHost = (host, pen) => ({ label: short(about.hosts[host]), host: about.hosts[host], pen, load: (frame) => frame.hostDemand[host] / 100 });
  if (hosts.length <= MOST_LINES)
    return hosts.map((host, n) => ofHost(host, { colour: n % LINE_COLOURS, dashed: n >= LINE_COLOURS, faded: hasSelected && host !== selected }));
  /** @type {Series[]} */
  const summary = SUMMARY.map((label, n) => ({ label, pen: { colour: n + 1, dashed: hasSelected }, load: (frame) => summaryOf(frame, hosts)[n] }));
  return hasSelected ? [...summary, ofHost(selected, { colour: 0 })] : summary;
}

/** Applied plans are dashed vertical lines. @param {Page} page @param {Series[]} series @param {Plan[]} plans @returns {Lines} */
function linesOf({ run, time }, series, plans) {
  const step = Math.max(1, Math.floor(run.frames.length / POINTS)), last = run.frames.length - 1;
  const frames = run.frames.filter((frame, i) => !frame.gap && (i % step === 0 || i === last));
  return { courses: series.map(({ load }) => frames.map((frame) => [frame.time, load(frame)])), pens: series.map(({ pen }) => pen),
    time, from: run.frames[0].time, to: run.frames[last].time, starts: run.about.starts,
    marks: [...new Set(plans.flatMap((plan) => (plan.applied == null ? [] : Math.round(plan.applied))))],
    ticks: [0, .5, 1].map((value) => ({ value, text: percent(value), limit: value === 1 })) };
}

/** @param {Page} page @param {number[]} hosts rows of the cluster's hosts @param {Plan[]} plans @param {string} description for screen readers */
export function PastLoads(page, hosts, plans, description) {
  const { run: { about }, time, state, go } = page, series = seriesOf(page, hosts), isLarge = hosts.length > MOST_LINES;
  const selectHost = (/** @type {string | null} */ host) => go({ host: host || null, vm: null });
  const Entry = (/** @type {Series} */ { label, host, pen }) => {
    const content = [h("i", { class: pen.dashed && "dashed", style: `color:var(--line-${pen.colour})` }), label], isSelected = host === state.host;
    return host
      ? h("button", { key: host, title: host, class: pen.faded && "faded", "aria-pressed": String(isSelected), onclick: () => selectHost(isSelected ? null : host) }, content)
      : h("span", content);
  };
  return h("div.card.past-loads",
    h("h3", "CPU load over time", hosts.length > 1 && h("span.quiet", isLarge ? "hosts in use" : "click a host to highlight its line")),
    h("div.legend", series.map(Entry),
      isLarge && select(hosts.includes(page.host) ? state.host ?? "" : "", selectHost, { key: "hosts", "aria-label": "Host to show" },
        h("option", { value: "" }, "Show a host…"), hosts.map((host) => h("option", { key: host, value: about.hosts[host] }, about.hosts[host])))),
    h("canvas", { role: "img", "aria-label": `Host loads until ${clock(time, about.starts)}: ${description}`,
      paint: (/** @type {HTMLCanvasElement} */ canvas) => drawLines(canvas, linesOf(page, series, plans)) }));
}
