/**
 * The timeline: a picture of the whole course, with a playhead.
 * @import { Palette } from "./canvas.js"
 * @import { Run } from "./run.js"
 */
import { colours, prepare, write } from "./canvas.js";
import { labelsOf } from "./charts/axis.js";
import { number } from "./format.js";
import { short } from "./names.js";
import { downtimes, serviceRows, totalsOf } from "./health.js";
import { ABANDONED, AFFECTED, affectedVms, BOOTS, WAITS } from "./run.js";
import { news } from "./words.js";

const LEFT = 6, RIGHT = 96;
/** Most lanes of services, and the height of one. */
const LANES = 3, LANE = 14;

/** @param {Run} run @param {number} width @param {number} time */
const x = (run, width, time) =>
  LEFT + (time - run.first) / (run.last - run.first || 1) * (width - LEFT - RIGHT);

/** The instant at a place. @param {Run} run @param {HTMLCanvasElement} canvas @param {number} px */
export function timeAt(run, canvas, px) {
  const { first, last } = run;
  return first + Math.min(1, Math.max(0, (px - LEFT) / (canvas.clientWidth - LEFT - RIGHT))) * (last - first);
}

const NONE = new Array(20).fill(0);

/** VMs without service, of a row with an instant and numbers of VMs by state. @param {number[]} row */
const stopped = (row) => affectedVms(row, 1);

/** For each pixel the second in which most VMs stood still: short outages stay visible in long runs. @param {Run} run @param {number} width */
function worst(run, width) {
  const { counts, first, last } = run;
  /** @type {(number[] | null)[]} */
  const found = new Array(Math.ceil(width)).fill(null), scale = (width - LEFT - RIGHT) / (last - first || 1);
  for (let i = 0; i < counts.length; i++) {
    const row = counts[i], all = stopped(row);
    if (!all) continue;
    const from = Math.round(LEFT + (row[0] - first) * scale), until = LEFT + ((run.jumpsAfter(i) ? row : counts[i + 1] ?? row)[0] - first) * scale;
    for (let at = from; at < Math.max(from + 1, Math.round(until)); at++)
      if (stopped(found[at] ?? NONE) < all) found[at] = row;
  }
  return found;
}

/**
 * VMs that do not run, second by second, with events above and the playhead. What is still to come is pale. A dashed line
 * marks the instant at which a run has `branched` from another.
 * @param {HTMLCanvasElement} canvas
 * @param {Run} run
 * @param {number} now
 */
export function drawStrip(canvas, run, now, { title = "", ceiling = 0, hasAxis = true, branched = run.about.changes?.[0]?.[0] } = {}) {
  const { c, width, height } = prepare(canvas), palette = colours(), bottom = height - (hasAxis && height > 45 ? 18 : 5), head = height > 45 ? 20 : 14,
    top = head + 4 + drawServices(c, palette, run, width, head, Math.min(LANES, (bottom - head - 12) / LANE | 0), now),
    columns = worst(run, width), present = x(run, width, now), launched = run.about.launch_end ?? Infinity,
    // The boots of the launch are no failure, and must not decide the scale.
    most = nice(columns.reduce((sum, row) => row && row[0] >= launched ? Math.max(sum, stopped(row)) : sum, Math.max(4, ceiling))),
    y = (/** @type {number} */ n) => bottom - n / most * (bottom - top);
  c.font = `11px ${palette.font}`;
  c.textBaseline = "middle";
  c.lineWidth = 1;
  for (const n of bottom - top > 40 ? [0, most / 2, most] : bottom - top > 11 ? [0, most] : [0]) {
    c.strokeStyle = palette.rule;
    c.beginPath();
    c.moveTo(LEFT, Math.round(y(n)) + .5);
    c.lineTo(width - RIGHT + 4, Math.round(y(n)) + .5);
    c.stroke();
    c.textAlign = "left";
    c.fillStyle = palette.faint;
    c.fillText(n ? number(n) : "0 VMs", width - RIGHT + 10, y(n));
  }
  for (let at = 0; at < columns.length; at++) {
    const row = columns[at];
    if (!row) continue;
    let base = bottom;
    c.globalAlpha = at > present || row[0] < launched ? .3 : 1;
    for (const state of AFFECTED) {
      const part = Math.min(base - top, row[state + 1] / most * (bottom - top));
      c.fillStyle = state === BOOTS ? palette.boots : state === WAITS ? palette.waits : palette.lost;
      if (part && (state !== ABANDONED || at % 3)) c.fillRect(at, base - part, 1, part);
      base -= part;
    }
  }
  c.globalAlpha = 1;
  drawGaps(c, palette, run, width, top, bottom);
  const marked = new Set(); // many events at one place are one mark
  for (const [time, level] of news(run)) {
    const at = x(run, width, time), size = level === "info" ? 2.2 : 4, place = `${level} ${at / 3 | 0}`;
    if (marked.has(place)) continue;
    marked.add(place);
    c.fillStyle = level === "error" ? palette.lost : level === "warn" ? palette.waits : palette.faint;
    c.globalAlpha = time <= now ? 1 : .4;
    c.beginPath();
    level === "error" ? c.rect(at - 3.5, 8.5, 7, 7) : c.arc(at, 12, size, 0, 7);
    c.fill();
  }
  c.globalAlpha = 1;
  if (title && height > 60) {
    c.textAlign = "left";
    c.fillStyle = palette.ink;
    c.font = `600 12px ${palette.font}`;
    c.fillText(title, LEFT + 2, top + 9);
  }
  if (hasAxis && height > 45) drawAxis(c, palette, run, width, height);
  if (branched != null) drawBranch(c, palette, x(run, width, branched), bottom);
  const at = Math.round(x(run, width, now)) + .5;
  c.strokeStyle = c.fillStyle = palette.ink;
  c.lineWidth = 1.5;
  c.beginPath();
  c.moveTo(at, 6);
  c.lineTo(at, bottom + 2);
  c.stroke();
  c.beginPath();
  c.arc(at, 6, 4.5, 0, 7);
  c.fill();
}

/**
 * A lane for each service, those first that lose most; the last lane has all others. Names are beside the lanes, where
 * they cover no bar. Returns the height of all.
 * @param {CanvasRenderingContext2D} c @param {Palette} palette @param {Run} run
 * @param {number} width @param {number} top @param {number} room lanes that fit @param {number} now
 */
function drawServices(c, palette, run, width, top, room, now) {
  const down = downtimes(run), rows = serviceRows(run), totals = totalsOf(run), names = [...rows.keys()];
  const all = names.map((name) => ({ name, own: down.get(name) ?? [], lost: totals(name, run.last).lost })).sort((a, b) => b.lost - a.lost),
    lanes = Math.max(0, Math.min(room, all.length)), end = width - RIGHT;
  c.font = `11px ${palette.font}`;
  c.textBaseline = "middle";
  c.textAlign = "left";
  for (let lane = 0; lane < lanes; lane++) {
    const ours = lane === lanes - 1 ? all.slice(lane) : [all[lane]], [{ name }] = ours, y = top + lane * LANE, total = totals(name, now), lost = total.lost + total.unmeasured;
    c.fillStyle = palette.raised;
    c.fillRect(LEFT, y, end - LEFT, LANE - 1);
    c.fillStyle = palette.quiet;
    c.globalAlpha = .3;
    for (const { began, ended, rates: [, unmeasured] } of ours.flatMap((each) => rows.get(each.name) ?? [])) {
      const from = Math.max(LEFT, x(run, width, began)), to = Math.min(end, x(run, width, ended ?? run.last));
      if (unmeasured && from < to) c.fillRect(from, y, to - from, LANE - 1);
    }
    for (const { began, ended, share } of ours.flatMap((each) => each.own)) {
      const from = Math.max(LEFT, x(run, width, began)), to = Math.min(end, x(run, width, ended ?? run.last));
      if (from > end) continue;
      c.fillStyle = share ? palette.waits : palette.lost;
      c.globalAlpha = began > now ? .3 : 1;
      c.fillRect(from, y + 2, Math.max(2, to - from), LANE - 5);
    }
    c.globalAlpha = 1;
    const label = ours.length > 1 ? (lane ? "any other" : "any service") : short(name, 13);
    write(c, label, end + 10, y + LANE / 2 - 1, lost ? palette.ink : palette.quiet, `11px ${palette.font}`, "left", RIGHT - 10);
  }
  return lanes * LANE;
}

/** @param {CanvasRenderingContext2D} c @param {Palette} palette @param {number} at @param {number} bottom */
function drawBranch(c, palette, at, bottom) {
  c.save();
  c.strokeStyle = c.fillStyle = palette.accent;
  c.setLineDash([4, 3]);
  c.beginPath();
  c.moveTo(at, 0);
  c.lineTo(at, bottom);
  c.stroke();
  c.textAlign = at > 60 ? "right" : "left"; // beside the common past, where there is most room
  c.fillText("branch", at > 60 ? at - 6 : at + 6, bottom - 8);
  c.restore();
}

/**
 * Seconds of which nothing is known, since the VRM did not answer or time has jumped.
 * @param {CanvasRenderingContext2D} c
 * @param {Palette} palette
 * @param {Run} run
 * @param {number} width
 * @param {number} top
 * @param {number} bottom
 */
function drawGaps(c, palette, run, width, top, bottom) {
  const { counts } = run;
  /** @type {[from: number, to: number][]} */
  const gaps = [];
  for (let i = 0; i < counts.length; i++)
    if (counts[i][counts[i].length - 1] || run.jumpsAfter(i)) {
      const [time] = counts[i], to = counts[i + 1]?.[0] ?? time, before = gaps.at(-1);
      if (before?.[1] === time) before[1] = to;
      else gaps.push([time, to]);
    }
  if (!gaps.length) return;
  const from = x(run, width, gaps[0][0]), to = x(run, width, gaps[gaps.length - 1][1]);
  c.save();
  c.beginPath();
  for (const [start, end] of gaps) c.rect(x(run, width, start), top, x(run, width, end) - x(run, width, start), bottom - top);
  c.clip();
  c.strokeStyle = palette.faint;
  c.lineWidth = 1;
  c.beginPath();
  for (let at = from - 100; at < to; at += 6) {
    c.moveTo(at, bottom);
    c.lineTo(at + bottom - top, top);
  }
  c.stroke();
  c.restore();
}

/** @param {CanvasRenderingContext2D} c @param {Palette} palette @param {Run} run @param {number} width @param {number} height */
function drawAxis(c, palette, run, width, height) {
  const { first, last } = run, { starts = null } = run.about;
  const { step, label } = labelsOf(first, last, width, starts);
  c.font = `11px ${palette.font}`;
  c.fillStyle = palette.faint;
  c.textAlign = "center";
  for (let t = Math.ceil(first / step) * step; t <= last; t += step) {
    const at = x(run, width, t);
    if (at > 24 && at < width - 30) c.fillText(label(t), at, height - 6);
  }
}

/** A round number that is as large. @param {number} n */
function nice(n) {
  const p = 10 ** Math.floor(Math.log10(n));
  return [1, 1.2, 1.6, 2, 3, 4, 6, 8, 10].map((k) => k * p).find((v) => v >= n - 1e-9) ?? n;
}
