/**
 * Figures over time as lines, one for each host or port group. What is still to come is pale.
 * @typedef {{ courses: [at: number, value: number][][], ticks: { value: number, text: string, limit?: boolean }[],
 *   marks?: number[], names?: string[], pens?: Pen[], time: number, from: number, to: number, starts: number | null }} Lines
 * @typedef {{ colour: number, dashed?: boolean, faded?: boolean }} Pen how a course is drawn; `colour` is a number below `LINE_COLOURS`
 * `marks` are instants with a dashed line, `names` those of the courses, and a `limit` is a tick that should not be exceeded.
 */
import { colours, prepare } from "../map.js";
import { drawNow, drawTimes } from "./axis.js";

const LEFT = 4, RIGHT = 72, TOP = 8, BELOW = 20;

/** @param {HTMLCanvasElement} canvas @param {Lines} lines */
export function drawLines(canvas, { courses, ticks, marks = [], names = [], pens, time, from, to, starts }) {
  const { c, width, height } = prepare(canvas), palette = colours(), bottom = height - BELOW,
    most = Math.max(...ticks.map((tick) => tick.value), ...courses.map((course) => course.reduce((high, [, value]) => Math.max(high, value), 0))) || 1;
  const x = (/** @type {number} */ t) => LEFT + (t - from) / Math.max(1, to - from) * (width - LEFT - RIGHT),
    y = (/** @type {number} */ value) => bottom - value / most * (bottom - TOP);
  const stroke = (/** @type {number[][]} */ points) => {
    c.beginPath();
    points.forEach(([at, high], i) => (i ? c.lineTo(at, high) : c.moveTo(at, high)));
    c.stroke();
  };
  c.font = `11px ${palette.font}`;
  c.textBaseline = "middle";
  c.textAlign = "left";
  c.lineWidth = 1;
  for (const { value, text, limit } of ticks) {
    c.strokeStyle = limit ? palette.lost : palette.rule;
    c.globalAlpha = limit ? .55 : 1;
    stroke([[LEFT, Math.round(y(value)) + .5], [width - RIGHT + 4, Math.round(y(value)) + .5]]);
    c.globalAlpha = 1;
    c.fillStyle = palette.faint;
    c.fillText(text, width - RIGHT + 10, y(value));
  }
  for (const future of [true, false]) {
    c.save();
    c.beginPath();
    if (future) c.rect(x(time), 0, width, height);
    else c.rect(0, 0, x(time), height);
    c.clip();
    c.lineWidth = courses.length === 1 || pens ? 2 : 1.3;
    courses.forEach((course, i) => {
      const pen = pens?.[i];
      c.strokeStyle = pen ? palette.lines[pen.colour] : palette.accent;
      c.setLineDash(pen?.dashed ? [6, 4] : []);
      c.globalAlpha = pen?.faded ? .15 : future ? .25 : courses.length > 12 && !pen ? .6 : .9;
      stroke(course.map(([at, value]) => [x(at), y(value)]));
    });
    c.restore();
  }
  c.strokeStyle = palette.quiet;
  c.setLineDash([3, 4]);
  for (const at of marks) if (at >= from && at <= to) stroke([[x(at), TOP], [x(at), bottom]]);
  c.setLineDash([]);
  drawTimes(c, { from, to, x, y: height - 8, starts, colour: palette.faint, font: palette.font });
  drawNow(c, x(time), 4, bottom, palette.ink);
  /** @type {{ high: number, names: string[] }[]} */
  const labels = [];
  names.forEach((name, i) => {
    const value = courses[i].findLast(([at]) => at <= time)?.[1], high = y(value ?? 0), near = labels.find((label) => Math.abs(label.high - high) < 13);
    if (near && value) near.names.push(name);
    else if (value) labels.push({ high, names: [name] });
  });
  const beside = x(time) < width - RIGHT - 160;
  c.textAlign = beside ? "left" : "right";
  c.fillStyle = palette.ink;
  for (const label of labels) c.fillText(label.names.join(", "), x(time) + (beside ? 7 : -7), Math.max(TOP + 8, label.high - 8));
}
