/**
 * Connection to the server of a running datacenter: one stream, which ends while nobody is watching.
 * `cluster/tools/console/broadcast.py` has the format.
 * @import { Trouble } from "./types.js"
 */
import { Run } from "./run.js";

const [FRAME, CHANGES, WHOLE] = [1, 2, 3], WAIT = [500, 1000, 2000, 3000];
/** Milliseconds without an update after which a connection counts as dead. A laptop that wakes up has such. */
const PATIENCE = 15_000;

export class Live {
  /** @param {(run: Run | null) => void} changed is called after every update, and when the connection changes */
  constructor(changed) {
    this.changed = changed;
    /** @type {Run | null} */
    this.run = null;
    /** @type {Trouble | null} */
    this.trouble = null;
    this.failed = 0;
    /** Whether the run has only what came since it was opened. */
    this.fresh = false;
    this.heard = Date.now();
    /** @type {AbortController | null} */
    this.stop = null;
    this.again = 0;
    document.addEventListener("visibilitychange", () => (document.hidden ? this.leave() : this.follow()));
    addEventListener("online", () => this.trouble && this.follow());
    setInterval(() => this.check(), 1000);
  }

  /** @param {number} number */
  async chunk(number) {
    const answer = await fetch(`chunks/${number}`);
    return answer.ok ? unpacked(/** @type {ReadableStream} */ (answer.body)) : null;
  }

  leave() {
    clearTimeout(this.again);
    this.stop?.abort();
    this.stop = null;
  }

  /** Wall-clock time goes on while a computer sleeps; timers do not. */
  check() {
    if (this.stop && Date.now() - this.heard > PATIENCE) this.stop.abort(new Error("silent"));
    if (this.trouble) this.changed(this.run); // counts down to the next attempt
  }

  /** Connects now, unless it is connected or tries to be. */
  async follow() {
    clearTimeout(this.again);
    if (this.stop || document.hidden) return;
    const stop = (this.stop = new AbortController());
    let reason = "";
    this.heard = Date.now();
    try {
      const answer = await fetch("stream", { signal: stop.signal });
      if (answer.status === 401) return location.reload(); // shows the login
      if (answer.ok) await this.read(/** @type {ReadableStream} */ (answer.body).pipeThrough(new DecompressionStream("deflate-raw")));
      else if (answer.status < 500) reason = (await answer.json()).problem;
    } catch (error) {
      if (this.stop === stop && !stop.signal.aborted && !(error instanceof TypeError)) console.error(error);
    }
    if (this.stop !== stop) return; // nobody is watching any more
    this.stop = null;
    const wait = WAIT[Math.min(this.failed++, WAIT.length - 1)];
    this.trouble = { next: Date.now() + wait, reason };
    this.changed(this.run);
    this.again = setTimeout(() => this.follow(), wait);
  }

  /** @param {ReadableStream<Uint8Array>} stream */
  async read(stream) {
    const reader = stream.getReader(), records = new Records();
    for (;;) {
      const { value, done } = await reader.read();
      if (done) return;
      this.heard = Date.now();
      let news = false;
      for (const [kind, content] of records.add(value)) {
        this.take(kind, content);
        news = true;
      }
      if (!news) continue;
      this.failed = 0;
      this.trouble = null;
      this.changed(this.run);
      if (this.fresh && this.run?.recent.length) this.complete(this.run);
    }
  }

  /** @param {Run} run */
  async complete(run) {
    this.fresh = false;
    try {
      await run.lookBack();
      if (run === this.run) this.changed(run);
    } catch { // the connection has gone; with the next one, all of this comes again
    }
  }

  /**
   * @param {number} kind
   * @param {Uint8Array} content
   */
  take(kind, content) {
    if (kind === FRAME) this.run?.add(content);
    else if (kind === WHOLE || kind === CHANGES) {
      const found = JSON.parse(new TextDecoder().decode(content));
      if (kind === CHANGES) this.run?.change(found);
      else this.begin(new Run(found, this));
    }
  }

  /** @param {Run} run */
  begin(run) {
    const before = this.run?.about, { about } = run;
    run.replaces = before != null && (before.launched !== about.launched || before.datacenter !== about.datacenter);
    this.run = run;
    this.fresh = true;
  }
}

/** Cuts a stream into records. */
class Records {
  constructor() {
    /** @type {Uint8Array[]} */
    this.parts = [];
    this.size = 0;
    this.wanted = 5;
  }

  /**
   * @param {Uint8Array} part
   * @returns {Iterable<[kind: number, content: Uint8Array]>}
   */
  *add(part) {
    this.parts.push(part);
    this.size += part.length;
    if (this.size < this.wanted) return;
    const bytes = this.parts.length > 1 ? joined(this.parts, this.size) : part, view = new DataView(bytes.buffer, bytes.byteOffset);
    let at = 0;
    this.wanted = 5;
    while (bytes.length - at >= 5) {
      const end = at + 4 + view.getUint32(at, true);
      if (end > bytes.length) {
        this.wanted = end - at;
        break;
      }
      yield [bytes[at + 4], bytes.subarray(at + 5, end)];
      at = end;
    }
    this.size = bytes.length - at;
    this.parts = this.size ? [bytes.slice(at)] : [];
  }
}

/**
 * @param {Uint8Array[]} parts
 * @param {number} size
 */
function joined(parts, size) {
  const all = new Uint8Array(size);
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** @param {ReadableStream} stream */
export async function unpacked(stream) {
  return new Uint8Array(await new Response(stream.pipeThrough(new DecompressionStream("deflate-raw"))).arrayBuffer());
}
