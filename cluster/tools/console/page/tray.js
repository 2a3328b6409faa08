/**
 * VMs that are on no host, in a line below the racks: for each state their number, and a sign for each of them.
 * @import { Palette } from "./canvas.js"
 * @import { Frame, Run } from "./run.js"
 */
import { box, STATE_COLOURS, write } from "./canvas.js";
import { plural } from "./format.js";
import { columnsOf } from "./names.js";
import { ABANDONED, ELSEWHERE, GONE, HIBERNATED, OFF, WAITS } from "./run.js";

/** VMs that are few enough to be drawn with their names. */
const NAMED = 6;
const MARGIN = 26, SIGN = 10, BETWEEN = 24;

/** What one VM and several VMs of a state do. @type {{ [state: number]: [one: string, many: string] }} */
const WORDS = {
  [OFF]: ["is stopped", "are stopped"],
  [HIBERNATED]: ["is hibernated", "are hibernated"],
  [ELSEWHERE]: ["is at the other site", "are at the other site"],
  [ABANDONED]: ["is down after a failure", "are down after a failure"],
  [WAITS]: ["is waiting for a host", "are waiting for a host"],
};

/** Returns the VMs without a host in groups, each with its words. @param {Frame} frame @param {number} hosts */
export function withoutHost({ vmHost, vmState }, hosts) {
  const found = [];
  for (let vm = 0; vm < vmHost.length; vm++) if (vmHost[vm] >= hosts && vmState[vm] !== GONE) found.push(vm);
  const byState = Map.groupBy(found, (vm) => (vmState[vm] in WORDS ? vmState[vm] : WAITS));
  return [...byState].sort(([a], [b]) => a - b).map(([state, vms]) =>
    ({ state, vms, text: `${plural(vms.length, "VM")} ${WORDS[state][Number(vms.length > 1)]}` }));
}

/** @param {CanvasRenderingContext2D} c @param {Palette} palette @param {Run} run @param {Frame} frame @param {number} width @param {number} y */
export function drawTray(c, palette, { about }, frame, width, y) {
  const groups = withoutHost(frame, about.hosts.length), font = `12px ${palette.font}`;
  const haveNames = groups.reduce((sum, { vms }) => sum + vms.length, 0) <= NAMED;
  c.font = font;
  // All numbers are written, and the signs share the rest of the line.
  const wordsWidths = groups.map(({ text }) => c.measureText(text).width + 10);
  const signsWidth = wordsWidths.reduce((rest, words) => rest - words - BETWEEN, width - MARGIN) / groups.length;
  let x = MARGIN;
  groups.forEach(({ state, vms, text }, group) => {
    write(c, text, x, y, palette.quiet, font);
    x += wordsWidths[group];
    const end = x + signsWidth, colour = palette[STATE_COLOURS[state]];
    for (const vm of vms) {
      const name = haveNames ? about.vms[vm] : "", w = name ? Math.min(110, 20 + columnsOf(name) * 6.4) : SIGN;
      if (x + w > end) break;
      c.lineWidth = 1;
      if (name) {
        box(c, x + .5, y - 9.5, w, 19, 4, palette.card, colour);
        write(c, name, x + 7, y, palette.ink, `11px ${palette.font}`, "left", w - 12);
      } else box(c, x, y - SIGN / 2, SIGN, SIGN, 2, colour);
      x += w + (name ? 6 : 3);
    }
    x += BETWEEN;
  });
}
