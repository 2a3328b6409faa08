/**
 * Lights of VMs that have no room for a name, and the hosts below them. They are painted as pixels: thousands of paths
 * would take longer than everything else on the page.
 * @import { Frame } from "./run.js"
 */
import { ABANDONED, BOOTS, ELSEWHERE, FROZEN, HIBERNATED, LOST, MOVES, OFF, PAUSED, PROTECTED, RUNS, UNREACHABLE, WAITS } from "./run.js";

/** @typedef {{ x: number, y: number }} Place */

export class Lights {
  constructor() {
    this.canvas = document.createElement("canvas");
    this.context = /** @type {CanvasRenderingContext2D} */ (this.canvas.getContext("2d"));
    this.image = this.context.createImageData(1, 1);
    this.pixels = new Uint32Array(this.image.data.buffer);
    this.scale = 1;
  }

  /** Begins an empty picture. @param {number} width @param {number} height @param {number} scale */
  begin(width, height, scale) {
    const across = Math.max(1, Math.round(width * scale)), down = Math.max(1, Math.round(height * scale));
    this.scale = scale;
    if (this.canvas.width === across && this.canvas.height === down) return void this.pixels.fill(0);
    this.canvas.width = across;
    this.canvas.height = down;
    this.image = this.context.createImageData(across, down);
    this.pixels = new Uint32Array(this.image.data.buffer);
  }

  /** @param {number} x @param {number} y @param {number} w @param {number} h @param {number} colour */
  rect(x, y, w, h, colour) {
    const { scale, pixels } = this, { width, height } = this.image;
    const left = (x * scale + .5) | 0, top = (y * scale + .5) | 0, // places within the canvas are never negative
      right = Math.min(width, Math.max(left + 1, ((x + w) * scale + .5) | 0)),
      bottom = Math.min(height, Math.max(top + 1, ((y + h) * scale + .5) | 0));
    for (let row = top * width; row < bottom * width; row += width)
      for (let at = row + left; at < row + right; at++) pixels[at] = colour;
  }

  /** The standby of a fault-tolerant VM: the corners of a light. @param {number} x @param {number} y @param {number} w @param {number} h @param {number} colour */
  standby(x, y, w, h, colour) {
    const across = w * .3, down = h * .3;
    for (const left of [x, x + w - across]) for (const top of [y, y + h - down]) this.rect(left, top, across, down, colour);
  }

  /**
   * A shape for each state, as tiles have. That of a VM in trouble is one piece, so that people can count them.
   * @param {number} x @param {number} y @param {number} w @param {number} h
   * @param {number} state
   * @param {number} colour
   */
  vm(x, y, w, h, state, colour) {
    if (state === RUNS) this.rect(x, y, w, h, colour);
    else if (state === LOST) {
      const slit = Math.min(3, h * .2), part = (h - slit) / 2;
      this.rect(x, y, w, part, colour);
      this.rect(x, y + h - part, w, part, colour);
      this.rect(x, y, w * .25, h, colour);
      this.rect(x + w * .75, y, w * .25, h, colour);
    } else if (state === WAITS) {
      const part = Math.min(1.5, w / 4);
      this.rect(x, y, w, part, colour);
      this.rect(x, y + h - part, w, part, colour);
      this.rect(x, y, part, h, colour);
      this.rect(x + w - part, y, part, h, colour);
    } else if (state === BOOTS) {
      const part = Math.max(h * .55, Math.min(h, 4));
      this.rect(x, y + h - part, w, part, colour);
    } else if (state === MOVES) {
      this.rect(x, y, w * .36, h, colour);
      this.rect(x + w * .64, y, w * .36, h, colour);
      this.rect(x, y + h * .4, w, h * .2, colour);
    } else if (state === PROTECTED) {
      this.rect(x, y, w, h * .3, colour);
      this.rect(x, y + h * .7, w, h * .3, colour);
      this.rect(x, y, w * .3, h, colour);
      this.rect(x + w * .7, y, w * .3, h, colour);
    } else if (state === ABANDONED) this.rect(x + w * .3, y + h * .25, w * .4, h * .5, colour);
    else if (state === OFF) {
      const side = Math.min(w, h, 10);
      this.rect(x + (w - side) / 2, y + h - side, side, side, colour);
    } else if (state === ELSEWHERE) this.rect(x, y + h - 2, w, 2, colour);
    else if (state === UNREACHABLE) this.rect(x, y, w, h * .55, colour);
    else if (state === FROZEN) this.rect(x, y + h * .3, w, h * .4, colour);
    else if (state === PAUSED) this.rect(x, y + h / 2 - 1, w, 2, colour);
    else if (state === HIBERNATED) {
      this.rect(x, y + h - 2, w * .35, 2, colour);
      this.rect(x + w * .65, y + h - 2, w * .35, 2, colour);
    }
  }

  /** Adds the picture to a canvas that has the same size. @param {CanvasRenderingContext2D} c */
  show(c) {
    this.context.putImageData(this.image, 0, 0);
    c.drawImage(this.canvas, 0, 0, this.canvas.width / this.scale, this.canvas.height / this.scale);
  }
}

/** A colour of the page as a pixel. @param {string} colour `#rrggbb` or `rgb(r,g,b)` */
export function pixel(colour) {
  const [r, g, b] = colour.startsWith("#")
    ? [1, 3, 5].map((at) => parseInt(colour.slice(at, at + 2), 16))
    : (colour.match(/\d+/g) ?? []).map(Number);
  return (255 << 24 | b << 16 | g << 8 | r) >>> 0;
}
