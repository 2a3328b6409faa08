/**
 * Time of the playhead. Without an instant, the page shows the last second and follows it.
 * @import { Run } from "./run.js"
 * @import { Go, State } from "./types.js"
 */

/** Milliseconds between two steps at least. */
const SHORTEST = 100;

export class Playback {
  /**
   * @param {State} state
   * @param {Go} go
   * @param {() => Run | null} run
   */
  constructor(state, go, run) {
    this.state = state;
    this.go = go;
    this.run = run;
    this.timer = 0;
    this.stepped = 0;
  }

  /** Whether time passes on the page. */
  get runs() {
    return this.state.playing || (this.state.at == null && this.run()?.live === true);
  }

  /** @param {number} time shows an instant; the last one means to follow the present */
  seek(time) {
    const run = this.run();
    if (!run) return;
    this.go({ at: time >= run.last ? null : Math.max(run.first, time) });
  }

  /** @param {number} seconds */
  step(seconds) {
    const run = this.run();
    if (run) this.seek((this.state.at ?? run.last) + seconds);
  }

  toggle() {
    const run = this.run(), { state } = this;
    if (!run) return;
    if (this.runs) this.stop(state.at ?? run.last);
    else {
      if (state.at == null) state.at = run.first; // a recorded run begins again
      this.start();
    }
  }

  start() {
    clearTimeout(this.timer);
    this.stepped = performance.now();
    this.go({ playing: true });
    this.wait();
  }

  /** @param {number | null} at */
  stop(at = /** @type {number | null} */ (this.state.at)) {
    clearTimeout(this.timer);
    this.go({ playing: false, at });
  }

  wait() {
    this.timer = setTimeout(() => this.advance(), Math.max(SHORTEST, 1000 / this.state.speed));
  }

  advance() {
    const run = this.run(), now = performance.now(), { at, speed } = this.state;
    if (!run || at == null) return this.stop();
    const next = at + speed * (run.about.speed ?? 1) * (now - this.stepped) / 1000;
    this.stepped = now;
    if (next >= run.last) return this.stop(null);
    this.go({ at: next });
    this.wait();
  }
}
