/**
 * Answers of the server to questions that the page repeats while it shows them.
 * @import { Wanted } from "./orders.js"
 * @import { Page } from "./types.js"
 */
import { ask } from "./orders.js";

/** @typedef {{ found: any, refusal: string | null, asked: number, waits: boolean }} Answer */

export class Answers {
  constructor() {
    /** @type {Map<string, Answer>} */
    this.known = new Map();
  }

  /** Asks for everything anew. */
  forget() {
    this.known.clear();
  }

  /**
   * The last answer. It is asked for again if it is older than `fresh` milliseconds.
   * @param {Page} page
   * @param {Wanted} wanted
   * @param {number} fresh
   * @returns {Answer}
   */
  get({ go }, wanted, fresh) {
    const key = JSON.stringify(wanted), now = Date.now();
    let answer = this.known.get(key);
    if (!answer) {
      if (this.known.size > 50) this.known.clear();
      this.known.set(key, answer = { found: null, refusal: null, asked: 0, waits: false });
    }
    if (!answer.waits && now - answer.asked > fresh) {
      if (now - answer.asked > fresh + 5000) answer.found = null; // from long ago
      const one = answer;
      Object.assign(one, { asked: now, waits: true });
      ask(wanted).then((found) => Object.assign(one, { found, refusal: null }),
        (refusal) => Object.assign(one, { found: null, refusal: refusal.message }))
        .finally(() => {
          one.waits = false;
          go({});
        });
    }
    return answer;
  }
}
