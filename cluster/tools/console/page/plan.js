/**
 * Places of racks, hosts and VMs on the map. One host, twelve and 1,000 use the same code. Hosts keep their places
 * whatever happens to the VMs: a host that gets more of them draws them smaller.
 * @import { Boxes } from "./boxes.js"
 * @import { Run } from "./run.js"
 * @typedef {{ x: number, y: number }} Place
 * @typedef {{ w: number, h: number }} Size
 * @typedef {"top" | "left" | "none"} Label where a host has its name
 * @typedef {{ boxes: (Place & Size & { name: string })[], of: number[], hosts: Place[], slot: Size, inner: Place, label: Label }} Places
 *   `of` is the box of each host
 * @typedef {{ columns: number, lines: number, cell: Size, tiles: boolean, score: number }} Cells of the VMs within a host
 * @typedef {Places & Cells & { usual: number, space: number }} Plan
 */
import { clusterBoxes, rackBoxes } from "./boxes.js";
import { columnsOf, withoutDomain } from "./names.js";

/** Width below which a VM has no room for its name. */
const NARROW = 56;
const GAP = 12, MARGIN = 16, HEAD = 32, PAD = 9;
/** Height for VMs that have no host, below the racks. It is kept free, since a failure can bring the first one. */
const TRAY = 18;
/** Factor by which the number of VMs has to change before the hosts get other places. */
const REPLAN = 2;
/** Factor by which the fullest host is expected to exceed the average. */
const UNEVEN = 1.15;
/** Hosts that have their names in any window, and the least width of their lights beside a name. */
const MOST_NAMED = 60, LIGHTS = 80;
/** Most lines of VMs within a host. */
const MOST_LINES = 16;
/** Share of the window's height that boxes of racks may need. The map's own height would change with a fault. */
const WINDOW_SHARE = 2 / 3;
/** Worth of room for names, against the size of a light in pixels. */
const VM_NAMES = 1000, HOST_NAMES = 100, BOX_NAMES = 20;

/** Hosts of each box. @param {number[]} of */
function sizes(of) {
  const found = /** @type {number[]} */ ([]);
  for (const box of of) found[box] = (found[box] ?? 0) + 1;
  return found;
}

/** Width of the names of hosts, where they stand to the left of the lights. @param {Run["about"]} about */
const nameWidth = ({ hosts }) => Math.min(110, 12 + 6.2 * Math.max(...hosts.map((name) => columnsOf(withoutDomain(name)))));

/** Returns the boxes of racks, or those of clusters if racks don't fit. @param {Run["about"]} about @param {number} width @param {number} windowHeight */
export function fittingBoxes(about, width, windowHeight) {
  const racks = rackBoxes(about), clusters = clusterBoxes(about), needed = leastHeight(about, racks, width);
  return needed > WINDOW_SHARE * windowHeight && leastHeight(about, clusters, width) < needed ? clusters : racks;
}

/**
 * Height below which hosts could not be told apart; the map scrolls where there is less, as on phones.
 * @param {Run["about"]} about @param {Boxes} boxes @param {number} width
 */
export function leastHeight(about, { names, of }, width) {
  const most = Math.max(1, ...sizes(of)), free = width - 2 * MARGIN + GAP;
  const host = about.hosts.length <= MOST_NAMED ? { w: LIGHTS + nameWidth(about), h: 14 } : { w: 20, h: 5 };
  const across = Math.max(1, Math.min(names.length, free / (Math.max(150, host.w + 2 * PAD) + GAP) | 0)),
    hostsAcross = Math.max(1, Math.min(8, (free / across - GAP - 2 * PAD + 5) / (host.w + 5) | 0));
  return 2 * MARGIN + Math.ceil(names.length / across) * (HEAD + PAD + GAP + Math.ceil(most / hostsAcross) * host.h) - GAP + TRAY + 8;
}

/** Returns the number of VMs for which hosts are arranged. It follows a launch, and not single VMs. @param {Run} run */
export function plannedVms(run) {
  const vms = run.about.vms.length;
  if (vms > run.plannedVms * REPLAN) run.plannedVms = vms;
  return run.plannedVms;
}

/**
 * Finds the columns of racks and hosts that give VMs the largest lights, and tiles with names if possible.
 * @param {Run["about"]} about @param {Boxes} boxes @param {number} vms @param {number} width @param {number} whole height, with the tray
 * @returns {Places}
 */
export function arrange(about, { names, of }, vms, width, whole) {
  const counts = /** @type {number[]} */ (new Array(names.length).fill(0)), height = whole - TRAY;
  const places = of.map((box) => [box, counts[box]++]), most = Math.max(...counts), boxes = names.length, named = nameWidth(about);
  const titled = 90 + 7.5 * Math.max(...names.map(columnsOf)); // beside the load of the box
  const room = Math.max(1, Math.ceil(UNEVEN * vms / Math.max(1, about.hosts.length - 1))); // after the loss of a host
  let best = { score: -1, across: 1, hostsAcross: 1, hostsDown: most, slot: { w: Math.max(4, width - 60), h: 4 }, space: 1,
    label: /** @type {Label} */ ("none"), inner: { x: 1, y: 1 } };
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
        if (label === "top" && (sh < 50 || sw < 64) || label === "left" && (sh < 11 || sw < LIGHTS + named)) continue;
        const inner = label === "top" ? { x: 7, y: 25 } : label === "left" ? { x: named, y: 2 } : sh < 14 ? { x: 1, y: 1 } : { x: 2, y: 2 };
        const cells = cellsOf({ slot: { w: sw, h: sh }, inner, label }, room);
        const score = cells.score + (label === "none" ? 0 : HOST_NAMES) + (label === "left" ? 10 : 0) + (rw >= titled ? BOX_NAMES : 0);
        if (score <= best.score) continue;
        const needed = { w: inner.x + cells.columns * cells.cell.w + 5, h: inner.y + cells.lines * cells.cell.h + 5 };
        const slot = cells.tiles ? { w: Math.min(sw, needed.w), h: Math.min(sh, needed.h) } : { w: sw, h: sh };
        best = { score, across, hostsAcross, hostsDown, slot, space, label, inner };
      }
    }
  }
  return placed(best, names, of, places, width, height);
}

/** Finds the largest cells for `room` VMs within a host. @param {Pick<Places, "slot" | "inner" | "label">} host @param {number} room @returns {Cells} */
function cellsOf({ slot, inner, label }, room) {
  const isTall = label === "top", width = slot.w - inner.x - (isTall ? 5 : 2), height = slot.h - inner.y - (isTall ? 5 : 0);
  let best = { score: -Infinity, columns: room, lines: 1, cell: { w: 2, h: 2 }, tiles: false };
  for (let lines = 1; lines <= (isTall ? Math.min(room, MOST_LINES) : 1); lines++) {
    const columns = Math.ceil(room / lines), w = Math.min(230, width / columns), h = Math.min(112, height / lines);
    const tiles = isTall && w > NARROW && h >= 20, score = tiles ? VM_NAMES + Math.min(w, h * 2.4) : Math.min(w * 2.2, h);
    if (score > best.score) best = { score, columns, lines, cell: { w, h }, tiles };
  }
  return best;
}

/** Adds the cells of VMs to the places of hosts. @param {Places} places @param {Run} run @returns {Plan} */
export function withCells(places, { about, room }) {
  const cells = cellsOf(places, room), isRoomy = Math.min(cells.cell.w, cells.cell.h) >= 12;
  return { ...places, ...cells, usual: about.vms.length / about.hosts.length | 0, space: cells.tiles ? 4 : isRoomy ? 2 : 1 };
}

/**
 * @param {any} best
 * @param {string[]} names
 * @param {number[]} of
 * @param {number[][]} places
 * @param {number} width @param {number} height
 * @returns {Places}
 */
function placed({ across, hostsAcross, hostsDown, inner, label, space, slot }, names, of, places, width, height) {
  const rw = hostsAcross * slot.w + (hostsAcross - 1) * 5 + 2 * PAD, rh = HEAD + PAD + hostsDown * (slot.h + space) - space,
    down = Math.ceil(names.length / across), left = (width - across * rw - (across - 1) * GAP) / 2, top = (height - down * rh - (down - 1) * GAP) / 2;
  const boxes = names.map((name, i) => ({ name, x: left + (i % across) * (rw + GAP), y: Math.max(4, top) + (i / across | 0) * (rh + GAP), w: rw, h: rh }));
  const hosts = places.map(([box, n]) => ({ x: boxes[box].x + PAD + (n / hostsDown | 0) * (slot.w + 5),
    y: boxes[box].y + HEAD + (n % hostsDown) * (slot.h + space) }));
  return { boxes, of, hosts, slot, inner, label };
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
