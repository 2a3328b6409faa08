/**
 * A line for each VM that changed its host in the last seconds; if many did, one band from rack to rack.
 * @import { Palette } from "./canvas.js"
 * @import { Plan } from "./plan.js"
 * @import { Run } from "./run.js"
 */
import { hostBefore } from "./run.js";

const LASTS_S = 3, MOST_LINES = 40;

/** @param {CanvasRenderingContext2D} c @param {number} x0 @param {number} y0 @param {number} x1 @param {number} y1 */
function arc(c, x0, y0, x1, y1) {
  c.beginPath();
  c.moveTo(x0, y0);
  c.quadraticCurveTo((x0 + x1) / 2 + (y0 - y1) * .12, (y0 + y1) / 2 - Math.min(70, Math.hypot(x1 - x0, y1 - y0) * .16), x1, y1);
  c.stroke();
  c.beginPath();
  c.arc(x1, y1, 2 + c.lineWidth / 1.4, 0, 7);
  c.fill();
}

/** A line from one host to another. @param {CanvasRenderingContext2D} c @param {Plan} plan @param {number} from @param {number} to */
export function drawFlight(c, { hosts, slot: { w, h } }, from, to) {
  const a = hosts[from], b = hosts[to], down = Math.min(h, 28) / 2;
  arc(c, a.x + w / 2, a.y + down, b.x + w / 2, b.y + down);
}

/** @param {CanvasRenderingContext2D} c @param {Palette} palette @param {Run} run @param {number} index @param {Plan} plan */
export function drawFlights(c, palette, run, index, plan) {
  const { frames, about } = run, now = frames[index], all = about.hosts.length, moves = /** @type {[number, number, number][]} */ ([]);
  for (let i = index; i > 0 && now.time - frames[i].time < LASTS_S; i--) {
    const { vmHost, time } = frames[i], before = frames[i - 1].vmHost;
    for (let vm = 0; vm < before.length; vm++)
      if (vmHost[vm] !== before[vm] && vmHost[vm] < all) {
        const from = hostBefore(frames, i, vm);
        if (from < all && from !== vmHost[vm]) moves.push([from, vmHost[vm], now.time - time]);
      }
  }
  c.lineCap = "round";
  c.strokeStyle = c.fillStyle = palette.accent;
  if (moves.length <= MOST_LINES)
    for (const [from, to, age] of moves) {
      c.globalAlpha = .85 - age * .25;
      c.lineWidth = 1.5;
      drawFlight(c, plan, from, to);
    }
  else {
    /** @type {Map<number, number>} */
    const bands = new Map(), size = plan.boxes.length;
    for (const [from, to] of moves) {
      const key = plan.of[from] * size + plan.of[to];
      if (plan.of[from] !== plan.of[to]) bands.set(key, (bands.get(key) ?? 0) + 1);
    }
    for (const [key, vms] of bands) {
      const a = plan.boxes[key / size | 0], b = plan.boxes[key % size];
      c.globalAlpha = .55;
      c.lineWidth = Math.min(8, 1 + Math.sqrt(vms) * .5);
      arc(c, a.x + a.w / 2, a.y + a.h / 2, b.x + b.w / 2, b.y + b.h / 2);
    }
  }
  c.globalAlpha = 1;
}
