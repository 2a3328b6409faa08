/** What all canvases share: colours of the page, sizes, and texts that fit. */
import { pixel } from "./lights.js";
import { shorten, withoutDomain } from "./names.js";

/** Steps of the scale of loads. */
export const LEVELS = 24;
/** Colours that tell the lines of a chart apart. */
export const LINE_COLOURS = 8;
const NAMES = /** @type {const} */ (["paper", "card", "rule", "ink", "quiet", "faint", "accent", "slot", "dead", "raised", "lost", "waits",
  "boots", "moves", "stopped"]);
/** Colours of VMs by display state; those that work have one by their load. */
export const STATE_COLOURS = /** @type {const} */ (["accent", "lost", "waits", "boots", "moves", "stopped", "faint", "quiet", "quiet", "accent", "lost", "lost", "faint", "lost"]);

/**
 * @typedef {{ [name in typeof NAMES[number]]: string } & { theme: string, light: boolean, font: string, ramp: string[], lines: string[],
 *   pixels: number[], rampPixels: number[] }} Palette `pixels` has the colours of VMs by display state, for lights
 * @typedef {{ c: CanvasRenderingContext2D, width: number, height: number }} Prepared
 */

/** Colours of the last theme: reading them takes longer than drawing a rack. @type {Palette | null} */
let known = null;

/** Colours of the page for canvases, with the scale of loads in steps. @returns {Palette} */
export function colours() {
  const theme = document.documentElement.dataset.theme ?? "";
  if (known?.theme === theme) return known;
  const style = getComputedStyle(document.documentElement), get = (/** @type {string} */ name) => style.getPropertyValue(`--${name}`).trim();
  const found = /** @type {{ [name in typeof NAMES[number]]: string }} */ (Object.fromEntries(NAMES.map((name) => [name, get(name)]))),
    stops = [0, 1, 2].map((n) => hex(get(`load-${n}`)));
  const ramp = Array.from({ length: LEVELS }, (_, i) => {
    const x = (i / (LEVELS - 1)) * 2, k = Math.min(1, x | 0), part = x - k;
    return `rgb(${stops[k].map((c, j) => Math.round(c + (stops[k + 1][j] - c) * part))})`;
  });
  return (known = { ...found, theme, light: theme === "light", font: get("sans"), ramp, lines: Array.from({ length: LINE_COLOURS }, (_, n) => get(`line-${n}`)),
    pixels: STATE_COLOURS.map((name) => pixel(found[name])), rampPixels: ramp.map(pixel) });
}

/** @param {string} colour */
const hex = (colour) => {
  const n = parseInt(colour.slice(1), 16);
  return [n >> 16, (n >> 8) & 255, n & 255];
};

/** Sizes a canvas to its place, and returns its context with width and height in CSS pixels. @param {HTMLCanvasElement} canvas @returns {Prepared} */
export function prepare(canvas) {
  const width = canvas.clientWidth, height = canvas.clientHeight, scale = devicePixelRatio,
    c = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d")), across = Math.round(width * scale), down = Math.round(height * scale);
  if (canvas.width !== across || canvas.height !== down) Object.assign(canvas, { width: across, height: down });
  c.setTransform(scale, 0, 0, scale, 0, 0);
  c.clearRect(0, 0, width, height);
  return { c, width, height };
}

/**
 * A box with round corners.
 * @param {CanvasRenderingContext2D} c
 * @param {number} x @param {number} y @param {number} w @param {number} h
 * @param {number} radius
 * @param {string | null} fill
 * @param {string | null} [stroke]
 */
export function box(c, x, y, w, h, radius, fill, stroke = null) {
  c.beginPath();
  c.roundRect(x, y, w, h, radius);
  if (fill) {
    c.fillStyle = fill;
    c.fill();
  }
  if (stroke) {
    c.strokeStyle = stroke;
    c.stroke();
  }
}

/**
 * @param {CanvasRenderingContext2D} c
 * @param {string} text
 * @param {number} x @param {number} y
 * @param {string} colour
 * @param {string} font
 * @param {CanvasTextAlign} [align]
 * @param {number} [most] width
 */
export function write(c, text, x, y, colour, font, align = "left", most = Infinity) {
  c.font = font;
  c.fillStyle = colour;
  c.textAlign = align;
  c.fillText(most === Infinity ? withoutDomain(text) : shorten(text, most, (part) => c.measureText(part).width, font), x, y);
}
