/**
 * Keys that work everywhere on the page. Those of a field or a list come first.
 * @import { Playback } from "./playback.js"
 * @import { Go, State } from "./types.js"
 */

/**
 * @param {State} state
 * @param {Go} go
 * @param {Playback} playback
 * @param {(step: number) => void} chooseHost
 */
export function listen(state, go, playback, chooseHost) {
  /** @type {{ [key: string]: (event: KeyboardEvent) => void }} */
  const keys = {
    ArrowLeft: (event) => playback.step(event.shiftKey ? -10 : -1),
    ArrowRight: (event) => playback.step(event.shiftKey ? 10 : 1),
    ArrowUp: () => chooseHost(-1),
    ArrowDown: () => chooseHost(1),
    Home: () => playback.seek(-Infinity),
    End: () => playback.seek(Infinity),
    " ": () => playback.toggle(),
    "/": () => document.getElementById("find")?.focus(),
    Escape: () => go(state.menu ? { menu: null } : { host: null, vm: null, party: null }),
  };
  addEventListener("keydown", (event) => {
    const { key } = event, target = /** @type {Element} */ (event.target);
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || !Object.hasOwn(keys, key)) return;
    if (target.closest("input, select, textarea") || (key === " " && target.closest("button, a, summary"))) return;
    if (key.startsWith("Arrow") && target.closest("[role=dialog]")) return;
    if (/Up|Down/.test(key) && state.view !== "map") return; // scrolls
    event.preventDefault();
    keys[key](event);
  });
}
