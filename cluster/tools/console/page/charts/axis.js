/** Scales of time for canvases. */
import { clock, DAY } from "../format.js";

const STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 7200, 14400, 28800, 43200];

/** Seconds between two labels of an axis, and the label of an instant. @param {number} from @param {number} to @param {number} width @param {number | null} starts */
export function labelsOf(from, to, width, starts) {
  const least = (to - from) / width * (to < DAY ? 74 : 124), step = STEPS.find((s) => s > least) ?? Math.ceil(least / DAY) * DAY;
  return { step, label: (/** @type {number} */ t) => step < DAY ? clock(t, starts) : clock(t, starts).split(",")[0] };
}

/**
 * Writes instants below a chart.
 * @param {CanvasRenderingContext2D} c
 * @param {{ from: number, to: number, x: (time: number) => number, y: number, starts: number | null, colour: string, font: string }} scale
 */
export function drawTimes(c, { from, to, x, y, starts, colour, font }) {
  const { step, label } = labelsOf(from, to, x(to) - x(from), starts), first = starts ?? 0;
  c.font = `11px ${font}`;
  c.fillStyle = colour;
  c.textAlign = "center";
  c.textBaseline = "middle";
  for (let t = Math.ceil((from + first) / step) * step - first; t <= to; t += step)
    if (x(t) > x(from) + 20 && x(t) < x(to) - 16) c.fillText(label(t), x(t), y);
}

/** The playhead. @param {CanvasRenderingContext2D} c @param {number} x @param {number} top @param {number} bottom @param {string} colour */
export function drawNow(c, x, top, bottom, colour) {
  c.strokeStyle = colour;
  c.lineWidth = 1.5;
  c.beginPath();
  c.moveTo(Math.round(x) + .5, top);
  c.lineTo(Math.round(x) + .5, bottom);
  c.stroke();
}
