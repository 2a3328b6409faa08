/**
 * Memory of one VM that is still to copy, round by round, until the VM is paused.
 * @import { Move } from "../migrations.js"
 */
import { bytes, seconds } from "../format.js";
import { colours, prepare } from "../map.js";
import { course, endOf } from "../migrations.js";
import { drawNow, drawTimes } from "./axis.js";

const TOP = 16, BELOW = 22, RIGHT = 64;

/** @param {HTMLCanvasElement} canvas @param {Move} move @param {number} time @param {number | null} starts */
export function drawRounds(canvas, move, time, starts) {
  const { c, width, height } = prepare(canvas), palette = colours(), known = course(move), from = move.started ?? 0,
    moved = move.outcome === "moved" && move.ended != null, end = Math.max(endOf(move), known.at(-1)?.[0] ?? from, from + 1),
    to = end + (end - from) * (width > 500 ? .22 : .1), points = move.ended == null ? [...known, /** @type {[number, number]} */ ([end, 0])] : known;
  if (!known.length) return;
  const most = Math.max(1, ...known.map(([, left]) => left)) * 1.05, bottom = height - BELOW;
  const x = (/** @type {number} */ t) => 4 + (t - from) / (to - from) * (width - RIGHT - 4),
    y = (/** @type {number} */ left) => bottom - left / most * (bottom - TOP);
  c.font = `11px ${palette.font}`;
  c.textBaseline = "middle";
  c.textAlign = "left";
  c.lineWidth = 1;
  const unit = 1024 ** Math.floor(Math.log(most) / Math.log(1024)), step = unit * ([.25, .5, 1, 2, 4, 8, 16, 32, 64, 128, 256].find((s) => most / unit / s <= 4) ?? 512);
  for (let left = 0; left <= most; left += step) {
    c.fillStyle = palette.rule;
    c.fillRect(4, Math.round(y(left)), width - RIGHT, 1);
    c.fillStyle = palette.faint;
    c.fillText(left ? bytes(left) : "0", width - RIGHT + 8, y(left));
  }
  for (const later of [true, false]) {
    c.save();
    c.beginPath();
    later ? c.rect(x(time), 0, width, height) : c.rect(0, 0, x(time), height);
    c.clip();
    const alpha = later ? .3 : 1;
    c.beginPath();
    c.moveTo(x(points[0][0]), y(0));
    for (const [at, left] of points) c.lineTo(x(at), y(left));
    c.lineTo(x(points[points.length - 1][0]), y(0));
    c.fillStyle = palette.ramp[10];
    c.globalAlpha = alpha * .55;
    c.fill();
    c.globalAlpha = alpha;
    c.beginPath();
    points.forEach(([at, left], i) => (i ? c.lineTo(x(at), y(left)) : c.moveTo(x(at), y(left))));
    c.strokeStyle = palette.accent;
    c.lineWidth = 2.5;
    c.stroke();
    c.restore();
  }
  drawNumbers(c, palette, move, x, y(0));
  if (moved) {
    const resumed = x(endOf(move)); // the axis is at least a second long, so it may go further
    c.fillStyle = palette.boots;
    c.globalAlpha = (move.ended ?? 0) <= time ? 1 : .35;
    c.fillRect(resumed - 1.5, TOP, 3, bottom - TOP);
    c.textAlign = "left";
    c.fillStyle = palette.ink;
    if (move.pause) c.fillText(`${width > 500 ? "paused for " : ""}${seconds(move.pause)}`, resumed + 8, 42);
    c.globalAlpha = 1;
  }
  drawTimes(c, { from, to, x, y: height - 8, starts, colour: palette.faint, font: palette.font });
  if (time < to) drawNow(c, x(time), TOP - 2, bottom, palette.ink);
}

/** Numbers of rounds above their beginnings, where there is room. @param {CanvasRenderingContext2D} c @param {any} palette @param {Move} move @param {(time: number) => number} x @param {number} bottom */
function drawNumbers(c, palette, { rounds }, x, bottom) {
  let free = -Infinity;
  c.textAlign = "center";
  c.strokeStyle = palette.faint;
  c.fillStyle = palette.quiet;
  c.lineWidth = 1;
  c.setLineDash([2, 4]);
  rounds.forEach(([began], i) => {
    if (!i || x(began) < free) return;
    free = x(began) + 14;
    c.beginPath();
    c.moveTo(x(began), TOP);
    c.lineTo(x(began), bottom);
    c.stroke();
    c.fillText(String(i + 1), x(began), 8);
  });
  c.setLineDash([]);
}
