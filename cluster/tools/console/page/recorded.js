/**
 * Runs that are over: all tables at once, and frames when they are shown. One or two are open.
 *
 * An entry of the list has the name of a folder, and what is known of the run without reading all of it.
 * @typedef {{ key: string, datacenter?: string, hosts?: number, vms?: number, seconds?: number, what?: string }} Entry
 * @import { Page, State } from "./types.js"
 */
import { unpacked } from "./live.js";
import { nothing } from "./notes.js";
import { Run } from "./run.js";

/** In place of a view whose tables the run lacks, as `about.lacks` says. */
export const lacking = {
  main: (/** @type {Page} */ { run, state }) =>
    nothing(`This run has no record of ${run.about.lacks[state.view]}`,
      "It was recorded without the state history that this page needs. Record it again to see everything.", "fusion sim FILE --for 10m --out DIR"),
  side: () => null,
};

/** Content of a page that has its runs within, in place of a server. */
class Within {
  /** @param {string} text */
  constructor(text) {
    this.data = JSON.parse(text);
  }

  async list() {
    return this.data;
  }

  /** @param {number} run */
  async picture(run) {
    return JSON.parse(new TextDecoder().decode(await unpacked(streamOf(this.data.pictures[run]))));
  }

  /** @param {number} run @param {number} number */
  async chunk(run, number) {
    const found = this.data.chunks[run][number];
    return found ? unpacked(streamOf(found)) : null;
  }
}

/** @param {string} base64 */
function streamOf(base64) {
  return new Blob([Uint8Array.from(atob(base64), (sign) => sign.charCodeAt(0))]).stream();
}

class Served {
  async list() {
    return (await fetch("runs.json")).json();
  }

  /** @param {number} run */
  async picture(run) {
    const answer = await fetch(`runs/${run}/picture.json`);
    if (!answer.ok) throw new Error(await answer.text());
    return answer.json();
  }

  /** @param {number} run @param {number} number */
  async chunk(run, number) {
    const answer = await fetch(`runs/${run}/chunks/${number}`);
    return answer.ok ? unpacked(/** @type {ReadableStream} */ (answer.body)) : null;
  }
}

/** In place of a second run, where none is wanted. No folder has this name. */
export const ALONE = ".";

export class Recorded {
  /** @param {(run: Run, other: Run | null) => void} changed is called when a run has come; `other` is compared with it */
  constructor(changed) {
    this.changed = changed;
    const within = document.getElementById("data");
    this.source = within ? new Within(within.textContent ?? "") : new Served();
    /** @type {Map<string, Run>} */
    this.open = new Map();
    /** @type {Entry[]} */
    this.runs = [];
    /** @type {string[]} those with which the page was opened */
    this.usual = [];
    /** @type {{ run?: string, beside?: string }} */
    this.wanted = {};
    this.chosen = "";
    /** Why the last run that was chosen cannot be shown. */
    this.problem = "";
  }

  async follow() {
    const { runs, shown } = await this.source.list();
    this.runs = runs;
    this.usual = shown;
    await this.choose(this.wanted);
  }

  /** Shows the runs that the address names, or those with which the page was opened. @param {{ run?: string, beside?: string }} state */
  async choose({ run, beside }) {
    this.wanted = { run, beside };
    if (!this.runs.length) return;
    const known = (/** @type {string | undefined} */ key) => this.runs.some((each) => each.key === key),
      first = run && known(run) ? run : this.usual[0];
    let second = known(beside) ? beside : beside === ALONE ? undefined : this.usual.find((key) => key !== first);
    if (second === first) second = undefined;
    const chosen = JSON.stringify([first, second]);
    if (this.chosen === chosen) return;
    this.chosen = chosen;
    this.problem = "";
    const [found, other] = await Promise.all([this.get(first), second ? this.get(second) : null]);
    const shown = found ?? other ?? await this.get(this.usual[0]); // whatever the address names
    if (this.chosen === chosen && shown) this.changed(shown, found ? other : null);
  }

  /** @param {string} key */
  async get(key) {
    const known = this.open.get(key);
    if (!known) {
      const number = this.runs.findIndex((each) => each.key === key);
      try {
        const run = new Run(await this.source.picture(number), { chunk: (chunk) => this.source.chunk(number, chunk) });
        run.key = key;
        await run.reach(run.first);
        this.open.set(key, run);
        return run;
      } catch (error) {
        this.problem = error instanceof Error ? error.message : String(error);
        return null;
      }
    }
    return known;
  }
}
