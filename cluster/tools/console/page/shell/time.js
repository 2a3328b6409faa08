/** @import { Page } from "../types.js" */
/** @import { Playback } from "../playback.js" */
/** @import { Run } from "../run.js" */
import { pairsAt } from "../fault_tolerance.js";
import { clock, plural } from "../format.js";
import { affectedVms, BOOTS, FROZEN, GONE, LOST, MOVES, STATE_SIGNS, STATES, UNREACHABLE, WAITS } from "../run.js";
import { drawStrip, timeAt } from "../strip.js";
import { h } from "../ui.js";
import { strips } from "../views/runs.js";

const SPEEDS = [1, 5, 20];
/** States that the timeline shows; the map needs a key for all of them. */
const OUT = [LOST, WAITS, BOOTS, FROZEN, UNREACHABLE];

/**
 * @param {Page} page
 * @param {Playback} playback
 */
export function Time({ run, other, frame, time, state, go }, playback) {
  /** @param {PointerEvent} event */
  const seek = (event) => {
    const strip = /** @type {HTMLCanvasElement} */ (event.target);
    if (event.type === "pointerdown") strip.setPointerCapture(event.pointerId);
    else if (!event.buttons) return;
    playback.seek(timeAt(run, strip, event.offsetX));
  };
  /** @param {number} displayState */
  const sign = (displayState) => h("span", h("i.sign", { class: STATE_SIGNS[displayState] }), STATES[displayState]);
  const map = state.view === "map" || (state.view === "runs" && other != null), runs = playback.runs, now = clock(time, run.about.starts);
  /** @type {[Run, { title?: string, ceiling?: number, branched?: number }][]} */
  const [above, below] = other && state.view === "runs" ? strips(run, other) : [[run, {}]];
  // These controls replay the past. The header has those of the datacenter's own time.
  const replays = !run.live || state.at != null;
  return h("div.time",
    h("div.transport",
      replays && h("button.play", { "aria-label": runs ? "Pause" : "Play", title: runs ? "Pause (space)" : "Play (space)",
        onclick: () => playback.toggle() },
        h("svg", { viewBox: "0 0 12 12", "aria-hidden": "true" },
          h("path", { d: runs ? "M2 1h3v10H2zM7 1h3v10H7z" : "M3 1l8 5-8 5z" }))),
      h("span.clock", now),
      replays && h("div.choice", { role: "group", "aria-label": "Speed" },
        SPEEDS.map((speed) =>
          h("button", { class: speed === state.speed && "on", "aria-pressed": String(speed === state.speed),
            onclick: () => go({ speed }) }, `${speed}×`)
        )),
      state.at != null
        && h("button.button", { onclick: () => playback.stop(null) }, run.live ? "Now" : "End"),
      h("div.key", map ? h("span", h("i.ramp"), "VM load") : "VMs not running:",
        [...STATES.keys()].filter((displayState) => (map ? displayState > 0 && displayState !== GONE && (displayState <= MOVES || frame.count[displayState]) : OUT.includes(displayState))).map(sign),
        map && pairsAt(run, time).some(({ standby }) => standby) && h("span", h("i.sign.standby"), "FT standby"))),
    h("div.strip",
      h("canvas", { role: "slider", tabindex: 0, "aria-label": "Time", "aria-valuemin": Math.floor(run.first),
        "aria-valuemax": Math.ceil(run.last), "aria-valuenow": Math.round(time),
        "aria-valuetext": `${now}, ${plural(affectedVms(frame.count), "VM")} not running`, onpointerdown: seek, onpointermove: seek,
        paint: (/** @type {HTMLCanvasElement} */ canvas) => drawStrip(canvas, run, time, { ...above[1], hasAxis: !below }) }),
      below
        && h("canvas.second", { onpointerdown: seek, onpointermove: seek,
          paint: (/** @type {HTMLCanvasElement} */ canvas) => drawStrip(canvas, below[0], time, below[1]) })));
}
