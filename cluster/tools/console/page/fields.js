/** @import { Child, Element } from "./ui.js" */
import { h } from "./ui.js";

/**
 * A list to choose from. Its value is set once its options are there.
 * @param {string} value
 * @param {(value: string) => void} choose
 * @param {{ [name: string]: any }} props
 * @param {Child[]} options
 * @returns {Element}
 */
export const select = (value, choose, props, ...options) =>
  h("select", { ...props, onchange: (/** @type {any} */ event) => choose(event.target.value),
    paint: (/** @type {HTMLSelectElement} */ list) => {
      if (list.value !== value) list.value = value;
    } }, ...options);
