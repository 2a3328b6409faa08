/**
 * Places of racks, hosts and VMs on the map. One host, twelve and 1,000 use the same code.
 * @import { Run } from "./run.js"
 * @typedef {{ x: number, y: number }} Place
 * @typedef {{ w: number, h: number }} Size
 * @typedef {"top" | "left" | "none"} Label where a host has its name
 * @typedef {{ boxes: (Place & Size & { name: string })[], of: number[], hosts: Place[], slot: Size, inner: Place, label: Label, columns: number,
 *   cell: Size, tiles: boolean, usual: number, space: number }} Plan `of` is the box of each host
 */

/** Width below which a VM has no room for its name. */
const NARROW = 56;
const GAP = 12, MARGIN = 16, HEAD = 32, PAD = 9;
/** Height for VMs that have no host, below the racks. */
export const TRAY = 26;

/** @type {WeakMap<object, { names: string[], of: number[] }>} */
const known = new WeakMap();

/** Hosts that are drawn together: those of one rack, and of one cluster if there are several. @param {Run["about"]} about */
export function boxesOf(about) {
  const before = known.get(about);
  if (before) return before;
  const { racks, rack, clusters = [], cluster = [] } = about, names = /** @type {string[]} */ ([]), keys = /** @type {string[]} */ ([]);
  const of = rack.map((/** @type {number} */ row, /** @type {number} */ host) => {
    const where = clusters.length > 1 ? cluster[host] : "", key = `${where}\n${racks[row]}`, at = keys.indexOf(key);
    if (at >= 0) return at;
    names.push([where, racks.length > 1 || !where ? racks[row] : ""].filter(Boolean).join(" · ") || "Hosts");
    return keys.push(key) - 1;
  });
  const found = { names, of };
  known.set(about, found);
  return found;
}

/** Hosts of each box. @param {number[]} of */
function sizes(of) {
  const found = /** @type {number[]} */ ([]);
  for (const box of of) found[box] = (found[box] ?? 0) + 1;
  return found;
}

/** Height below which hosts could not be told apart; the map scrolls where there is less, as on phones. @param {Run} run @param {number} width */
export function leastHeight({ about }, width) {
  const { names, of } = boxesOf(about), most = Math.max(1, ...sizes(of));
  const across = Math.max(1, Math.min(names.length, (width - 2 * MARGIN + GAP) / (150 + GAP) | 0)),
    hostsAcross = Math.max(1, Math.min(8, ((width - 2 * MARGIN + GAP) / across - GAP - 2 * PAD + 5) / 25 | 0));
  return 2 * MARGIN + Math.ceil(names.length / across) * (HEAD + PAD + GAP + Math.ceil(most / hostsAcross) * 5) - GAP + TRAY;
}

/**
 * Finds the columns of racks, hosts and VMs that give VMs the largest lights, and tiles with names if possible.
 * @param {Run} run @param {number} width @param {number} height
 * @returns {Plan}
 */
export function arrange(run, width, height) {
  const { about, room } = run, { names, of } = boxesOf(about), counts = /** @type {number[]} */ (new Array(names.length).fill(0));
  const places = of.map((/** @type {number} */ box) => [box, counts[box]++]), most = Math.max(...counts), boxes = names.length,
    named = Math.min(110, 12 + 6.2 * Math.max(...about.hosts.map((/** @type {string} */ name) => name.length)));
  let best = { score: -1, across: 1, hostsAcross: 1, hostsDown: most, sw: Math.max(4, width - 60), sh: 4, space: 1, label: /** @type {Label} */ ("none"),
    inner: { x: 1, y: 1 }, columns: room, lines: 1, cell: { w: 2, h: 2 }, tiles: false };
  for (let across = 1; across <= boxes; across++) {
    const down = Math.ceil(boxes / across), rw = (width - 2 * MARGIN - (across - 1) * GAP) / across,
      rh = (height - 2 * MARGIN - (down - 1) * GAP) / down;
    if (across > 1 && rw < 100) break; // no room for the name of a rack
    for (let hostsAcross = 1; hostsAcross <= Math.min(8, most); hostsAcross++) {
      const hostsDown = Math.ceil(most / hostsAcross), sw = (rw - 2 * PAD - (hostsAcross - 1) * 5) / hostsAcross,
        pitch = (rh - HEAD - PAD) / hostsDown;
      const space = pitch > 40 ? 7 : pitch > 16 ? 3 : 2, sh = pitch - space;
      if (sw < 20 || sh < 2) continue;
      for (const label of /** @type {Label[]} */ (["top", "left", "none"])) {
        if (label === "top" && (sh < 50 || sw < 64) || label === "left" && (sh < 11 || sw < 110 + named)) continue;
        const inner = label === "top" ? { x: 7, y: 25 } : label === "left" ? { x: named, y: 2 } : sh < 14 ? { x: 1, y: 1 } : { x: 2, y: 2 };
        const fw = sw - inner.x - (label === "top" ? 5 : 2), fh = sh - inner.y - (label === "top" ? 5 : 0);
        for (let lines = 1; lines <= (label === "top" ? Math.min(room, 8) : 1); lines++) {
          const columns = Math.ceil(room / lines), w = Math.min(230, fw / columns), h = Math.min(112, fh / lines),
            tiles = w > NARROW && h >= 20 && label === "top";
          const score = (tiles ? 1000 : 0) + (tiles ? Math.min(w, h * 2.4) : Math.min(w * 2.2, h)) + ({ top: 10, left: 20, none: 0 })[label];
          if (score > best.score)
            best = { score, across, hostsAcross, hostsDown, sw, sh, space, label, inner, columns, lines, cell: { w, h }, tiles };
        }
      }
    }
  }
  return placed(best, names, of, places, about.vms.length / about.hosts.length | 0, width, height);
}

/**
 * @param {any} best
 * @param {string[]} names
 * @param {number[]} of
 * @param {number[][]} places
 * @param {number} usual
 * @param {number} width @param {number} height
 * @returns {Plan}
 */
function placed({ across, hostsAcross, hostsDown, cell, columns, lines, inner, label, space, tiles, sw, sh }, names, of, places, usual, width, height) {
  const slot = tiles ? { w: Math.min(sw, inner.x + columns * cell.w + 5), h: Math.min(sh, inner.y + lines * cell.h + 5) } : { w: sw, h: sh };
  const rw = hostsAcross * slot.w + (hostsAcross - 1) * 5 + 2 * PAD, rh = HEAD + PAD + hostsDown * (slot.h + space) - space,
    down = Math.ceil(names.length / across), left = (width - across * rw - (across - 1) * GAP) / 2, top = (height - down * rh - (down - 1) * GAP) / 2;
  const boxes = names.map((name, i) => ({ name, x: left + (i % across) * (rw + GAP), y: Math.max(4, top) + (i / across | 0) * (rh + GAP), w: rw, h: rh }));
  const hosts = places.map(([box, n]) => ({ x: boxes[box].x + PAD + (n / hostsDown | 0) * (slot.w + 5),
    y: boxes[box].y + HEAD + (n % hostsDown) * (slot.h + space) }));
  return { boxes, of, hosts, slot, inner, label, columns, cell, tiles, usual, space: tiles ? 4 : 1 };
}

/**
 * Columns that give a good shape to the tiles of most hosts, and room to those of the fullest; all hosts have the same.
 * @param {number} usual @param {number} fullest @param {number} width @param {number} height
 */
export function tileColumns(usual, fullest, width, height) {
  let best = { score: -1e9, columns: 1 };
  for (let columns = 1; columns <= fullest; columns++) {
    const w = width / columns, h = Math.min(160, height / Math.ceil(Math.max(1, usual) / columns)), tight = height / Math.ceil(fullest / columns) < 34;
    const score = Math.min(w, h * 2.6) - Math.max(0, w - h * 3.2) * .4 - (tight ? 1000 / columns : 0) - (w < NARROW ? 3000 : 0);
    if (score > best.score) best = { score, columns };
  }
  return best.columns;
}
