/**
 * All migrations: a line each, from their request to their end.
 * @import { Move } from "../migrations.js"
 */
import { colours, prepare } from "../map.js";
import { endOf } from "../migrations.js";
import { drawNow, drawTimes } from "./axis.js";

/** Height of a line where there is room for all. */
export const ROW = 9;
const BELOW = 22;

/** The move at a height. @param {number} y @param {number} moves @param {number} height */
export const lineAt = (y, moves, height) => Math.floor(y / Math.min(ROW, (height - BELOW) / moves));

/**
 * @param {HTMLCanvasElement} canvas
 * @param {Move[]} moves
 * @param {Move} chosen
 * @param {number} time
 * @param {number | null} starts
 */
export function drawMoves(canvas, moves, chosen, time, starts) {
  const { c, width, height } = prepare(canvas), palette = colours(), row = Math.min(ROW, (height - BELOW) / moves.length);
  let from = Infinity, to = -Infinity;
  for (const move of moves) {
    from = Math.min(from, move.queued);
    to = Math.max(to, move.started == null && move.ended == null ? time : endOf(move));
  }
  to += (to - from) * .02 + 1;
  const x = (/** @type {number} */ t) => 2 + (t - from) / (to - from) * (width - 4), thick = Math.max(1, row * .62);
  /** @param {number} i @param {number} began @param {number} ended @param {string} colour @param {boolean} hollow */
  const bar = (i, began, ended, colour, hollow) => {
    const y = i * row + (row - thick) / 2, left = x(began), w = Math.max(1.5, x(ended) - left);
    c.fillStyle = colour;
    if (!hollow || thick < 3) c.fillRect(left, y + (hollow ? thick / 3 : 0), w, hollow ? Math.max(.6, thick / 3) : thick);
    else {
      c.fillRect(left, y, w, 1);
      c.fillRect(left, y + thick - 1, w, 1);
    }
  };
  for (const later of [true, false]) {
    c.save();
    c.beginPath();
    later ? c.rect(x(time), 0, width, height) : c.rect(0, 0, x(time), height);
    c.clip();
    c.globalAlpha = later ? .3 : 1;
    moves.forEach((move, i) => {
      const began = move.started ?? move.ended ?? time, end = move.started == null ? began : endOf(move),
        failed = move.ended != null && move.outcome !== "moved";
      if (began > move.queued + .2) bar(i, move.queued, began, palette.waits, true);
      if (move.started != null) bar(i, began, end, move === chosen ? palette.ink : palette.accent, false);
      if (failed) bar(i, (move.ended ?? 0) - (to - from) * .008, (move.ended ?? 0) + (to - from) * .004, palette.lost, false);
    });
    c.restore();
  }
  drawTimes(c, { from, to, x, y: height - 8, starts, colour: palette.faint, font: palette.font });
  if (time <= to) drawNow(c, x(time), 0, height - BELOW + 2, palette.ink);
}
