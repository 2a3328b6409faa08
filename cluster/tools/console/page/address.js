/**
 * The state of the page in its address, so that a link shows the same second of the same view.
 * @import { State } from "./types.js"
 */

/** Choices that a link does not have. */
const OWN = new Set(["view", "at", "speed", "playing", "tip", "find"]);

/**
 * What cannot be understood is left out: a wrong link shows the page all the same.
 * @param {string} hash
 * @param {(view: string) => boolean} exists
 * @returns {State}
 */
export function read(hash, exists) {
  const [view, query] = hash.replace(/^#/, "").split("?"), given = new URLSearchParams(query), at = given.get("at");
  const choices = [...given].filter(([key, value]) => value && !OWN.has(key) && !(key in Object.prototype));
  return { ...Object.fromEntries(choices), view: exists(view) ? view : "map", speed: 1, playing: false,
    at: at?.trim() && Number.isFinite(Number(at)) ? Number(at) : null };
}

/** @param {State} state */
export function write(state) {
  const choices = Object.entries(state).filter(([key, value]) => !OWN.has(key) && value != null);
  if (state.at != null) choices.push(["at", String(Math.round(state.at * 10) / 10)]);
  return `#${state.view}${choices.length ? `?${new URLSearchParams(choices)}` : ""}`;
}
