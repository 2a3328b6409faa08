/**
 * VMs with room for their names. Every state has a shape as well as a colour, as lights have.
 * @import { Palette } from "./canvas.js"
 */
import { box, LEVELS, STATE_COLOURS, write } from "./canvas.js";
import { withoutDomain } from "./names.js";
import { ABANDONED, BOOTS, FROZEN, HIBERNATED, LOST, MOVES, OFF, PAUSED, PROTECTED, RUNS, STATES, UNREACHABLE } from "./run.js";

/**
 * @param {CanvasRenderingContext2D} c
 * @param {Palette} palette
 * @param {{ x: number, y: number, w: number, h: number }} place
 * @param {{ name: string, state: number, load: number, from: string }} vm `from` is the host that it has just left
 */
export function drawTile(c, palette, { x, y, w, h }, { name, state, load, from }) {
  const works = state === RUNS || state === PROTECTED, colour = palette[STATE_COLOURS[state]];
  c.lineWidth = 1;
  if (works) box(c, x, y, w, h, 4, palette.ramp[load * (LEVELS - 1) + .5 | 0]);
  else box(c, x + .75, y + .75, w - 1.5, h - 1.5, 4, state === UNREACHABLE ? palette.dead : palette.card, colour);
  c.fillStyle = colour;
  if (state === LOST) {
    c.fillRect(x, y, w, 3);
    c.fillRect(x, y + h - 3, w, 3);
  } else if (state === BOOTS) c.fillRect(x, y + h - 4, w, 4);
  else if (state === MOVES) {
    c.fillRect(x, y, 3, h);
    c.fillRect(x + w - 3, y, 3, h);
  } else if (state === OFF) c.fillRect(x + w - 12, y + 4, 8, 8);
  else if (state === PROTECTED) box(c, x + 2.5, y + 2.5, w - 5, h - 5, 2.5, null, load > .5 === palette.light ? "#ffffffb0" : palette.accent);
  else if (state === FROZEN) for (let at = x + 4; at < x + w - 6; at += 8) c.fillRect(at, y + h - 4, 6, 3);
  else if (state === UNREACHABLE) c.fillRect(x, y, w, 4);
  else if (state === ABANDONED) c.fillRect(x, y, 6, h);
  else if (state === PAUSED || state === HIBERNATED) for (let at = x + 4; at < x + w - 6; at += 8) c.fillRect(at, y + h - 3, state === PAUSED ? 6 : 2, 2);
  const bright = works && (palette.light ? load > .76 : load > .56),
    ink = works ? (bright ? (palette.light ? "#ffffff" : "#0c1a26") : palette.ink) : palette.light ? palette.ink : colour;
  const share = `${Math.round(load * 100)} %`, said = state === RUNS ? share : state === PROTECTED ? (w > 118 ? `${share}, protected` : share)
    : state === BOOTS && from && w > 104 + 7 * withoutDomain(from).length ? `booting, was on ${from}` : STATES[state];
  const saidWidth = works ? 42 : Math.max(42, Math.min(84, w / 2));
  const tall = h >= 30, middle = y + h / 2 - (state === BOOTS ? 1.5 : 0), size = Math.max(11.5, Math.min(17, h * .2, w * .1)),
    left = x + Math.max(state === ABANDONED ? 10 : 7, size * .7), apart = size * (h < 38 ? .55 : .66);
  write(c, name, left, tall ? middle - apart : middle, ink, `500 ${size}px ${palette.font}`, "left", tall || w < 96 ? w - 12 : w - saidWidth - 8);
  if (tall) write(c, said, left, middle + apart, ink, `${size - .5}px ${palette.font}`, "left", w - 12);
  else if (w >= 96) write(c, said, x + w - 7, middle, ink, `11px ${palette.font}`, "right", saidWidth);
}

/**
 * The standby of a fault-tolerant VM: a dashed outline, since it takes room on its host but doesn't run.
 * @param {CanvasRenderingContext2D} c
 * @param {Palette} palette
 * @param {{ x: number, y: number, w: number, h: number }} place
 * @param {{ name: string, isReady: boolean }} standby
 */
export function drawStandbyTile(c, palette, { x, y, w, h }, { name, isReady }) {
  c.lineWidth = 1;
  c.setLineDash([4, 3]);
  box(c, x + .5, y + .5, w - 1, h - 1, 4, null, isReady ? palette.accent : palette.quiet);
  c.setLineDash([]);
  const said = isReady ? "FT standby" : "FT syncing", tall = h >= 30, middle = y + h / 2, size = Math.max(11.5, Math.min(17, h * .2, w * .1)),
    left = x + Math.max(7, size * .7), apart = size * (h < 38 ? .55 : .66);
  write(c, name, left, tall ? middle - apart : middle, palette.quiet, `500 ${size}px ${palette.font}`, "left", tall || w < 96 ? w - 12 : w - 60);
  if (tall) write(c, said, left, middle + apart, palette.quiet, `${size - .5}px ${palette.font}`, "left", w - 12);
  else if (w >= 96) write(c, "standby", x + w - 7, middle, palette.quiet, `11px ${palette.font}`, "right", 52);
}
