/**
 * A datacenter over time. A frame has a column for each figure, never an object per VM.
 * `cluster/telemetry/state_history/frames.py` has the format.
 * @typedef {{ time: number, gap: boolean, hostState: Uint8Array, hostLoad: Uint8Array, vmHost: Uint16Array,
 *   vmState: Uint8Array, vmLoad: Uint8Array, hostDemand: Uint8Array, count: Uint32Array }} Frame
 *
 * Constant facts, and each table as a list; the sections in `cluster/telemetry/state_history/sections/` have their rows.
 * @typedef {{ datacenter: string, source: string, starts: number | null, interval: number, speed: number,
 *   time?: { speed: number, paused: boolean, hindrance: string, fixed: boolean }, racks: string[],
 *   rack: number[], hosts: string[], clusters: string[], cluster: string[], vms: string[], launched?: number,
 *   domain?: string, ha_off?: string[],
 *   dashboards?: { host?: string, vm?: string },
 *   [table: string]: any }} About
 *
 * @typedef {[number: number, first: number, last: number]} Chunk frames that the source has together
 * @typedef {{ tables?: { [table: string]: { [key: string]: any } }, logs?: { [log: string]: any[] },
 *   facts?: { [fact: string]: any }, chunks?: Chunk[] | null }} Changes
 * @typedef {{ chunk: (number: number) => Promise<Uint8Array | null>, follow?: () => unknown }} Source
 * @typedef {{ bytes: Uint8Array, columns: number[][] }} Columns of a frame, each with its place and size
 */
export const STATES = ["running", "not responding", "waiting", "booting", "migrating", "stopped", "gone", "paused", "hibernated", "protected",
  "down", "frozen", "at other site", "unreachable"];
/** CSS classes that give each VM state its shape. */
export const STATE_SIGNS = ["", "silent", "waits", "boots", "moves", "stopped", "", "paused", "hibernated", "protected",
  "down", "frozen", "site", "unreachable"];
export const [RUNS, LOST, WAITS, BOOTS, MOVES, OFF, GONE, PAUSED, HIBERNATED, PROTECTED, ABANDONED, FROZEN, ELSEWHERE, UNREACHABLE] = STATES.keys();
export const HOST_STATES = ["in use", "not responding", "dead", "booting", "off", "in maintenance", "on standby", "cut off",
  "without storage", "absent", "no quorum"];
export const [IN_USE, SILENT, FAILED, HOST_BOOTS, HOST_OFF, MAINTENANCE, STANDBY, ISOLATED, STORAGE_LESS, ABSENT, NO_QUORUM] = HOST_STATES.keys();

/** VMs that work, also those that move or have a standby. @param {ArrayLike<number>} count */
export const working = (count) => count[RUNS] + count[MOVES] + count[PROTECTED];
/** States of VMs that should work and do not, as the timeline stacks them. */
export const AFFECTED = [ABANDONED, BOOTS, WAITS, LOST, FROZEN, UNREACHABLE];
/** Their number. In a row of `counts`, states begin at `first`. @param {ArrayLike<number>} count */
export const affectedVms = (count, first = 0) => AFFECTED.reduce((sum, state) => sum + count[first + state], 0);
/** Whether a failure keeps a host from its work. @param {number} displayState */
export const isDown = (displayState) => displayState === SILENT || displayState === FAILED || displayState === ISOLATED || displayState === NO_QUORUM;
/** Whether `fusion status` counts a host as normal. @param {number} displayState */
export const isInUse = (displayState) => displayState === IN_USE || displayState === STORAGE_LESS;
/** One word for the states of hosts that have trouble. @param {number[]} displayStates */
export const troubleOf = (displayStates) => (new Set(displayStates).size > 1 ? "affected" : displayStates[0] === NO_QUORUM ? "without quorum" : HOST_STATES[displayStates[0]]);
/** Whether a host says how much it has to do. @param {number} displayState */
export const reports = (displayState) => displayState === IN_USE || displayState === MAINTENANCE || displayState === STORAGE_LESS;
const HEAD = 16, NO_HOST = 65535;
/** Frames of the last minutes in memory: as many as fit, and no more. Those around a playhead that went back come on top. */
const KEPT = 900, KEPT_BYTES = 48e6;
/** Seconds for the timeline; the server keeps an hour. */
const MOST_COUNTS = 4000;
/** Frames that a page gets of the time before it was opened, in chunks of a minute. */
const BACK = 5;
/** Instants with which a row of a table is over. */
const ENDS = ["ended", "cleared", "running"];

/** Reads frames that are stored as differences, one after another. */
export class Reader {
  /** @param {number} hosts @param {number} added those of them that the first frame lacks */
  constructor(hosts, added = 0) {
    this.hosts = hosts;
    this.first = hosts - added;
    /** @type {Columns | null} */
    this.before = null;
  }

  /** @param {Uint8Array} bytes @returns {[Frame, number]} the frame at `at`, and where the next one begins */
  read(bytes, at = 0) {
    const view = new DataView(bytes.buffer, bytes.byteOffset + at), vms = view.getUint32(8, true),
      hosts = this.first + (view.getUint32(12, true) >>> 8);
    const end = at + HEAD + 3 * hosts + 4 * vms, own = bytes.slice(at + HEAD, end);
    const columns = [[0, hosts], [hosts, hosts], [2 * hosts, 2 * vms], [2 * hosts + 2 * vms, vms], [2 * hosts + 3 * vms, vms],
      [2 * hosts + 4 * vms, hosts]];
    if (this.before) combine(own, columns, this.before);
    const { buffer } = own, bytesOf = (/** @type {number} */ i) => new Uint8Array(buffer, columns[i][0], columns[i][1]), frame = {
      time: view.getFloat64(0, true), gap: view.getUint8(12) === 1, hostState: this.ofAll(bytesOf(0), ABSENT), hostLoad: this.ofAll(bytesOf(1), 0),
      vmHost: new Uint16Array(buffer, 2 * hosts, vms), vmState: bytesOf(3), vmLoad: bytesOf(4),
      hostDemand: this.ofAll(bytesOf(5), 0), count: new Uint32Array(STATES.length),
    };
    for (let vm = 0; vm < vms; vm++) frame.count[frame.vmState[vm]]++;
    this.before = { bytes: own, columns };
    return [frame, end];
  }

  /** Returns a column with a row for each host that is known. @param {Uint8Array} column @param {number} absent */
  ofAll(column, absent) {
    if (column.length >= this.hosts) return column.subarray(0, this.hosts);
    const all = new Uint8Array(this.hosts).fill(absent);
    all.set(column);
    return all;
  }

  /** Reads a chunk, which begins with a whole frame. @param {Uint8Array} bytes */
  all(bytes) {
    const found = [];
    this.before = null;
    for (let at = 0; at < bytes.length;) {
      const [frame, next] = this.read(bytes, at);
      found.push(frame);
      at = next;
    }
    return found;
  }
}

/**
 * Adds the frame before to the difference from it; VMs may have come in between.
 * @param {Uint8Array} own
 * @param {number[][]} columns
 * @param {Columns} before
 */
function combine(own, columns, before) {
  columns.forEach(([from], column) => {
    const [then, size] = before.columns[column], { bytes } = before;
    for (let i = 0; i < size; i++) own[from + i] ^= bytes[then + i];
  });
}

/** What a page knows of a datacenter: tables, the course of all numbers of VMs, and some frames. */
export class Run {
  /**
   * @param {Changes & { about: About, counts: number[][], chunks: Chunk[] }} whole
   * @param {Source} source
   */
  constructor(whole, source) {
    this.source = source;
    this.live = whole.about.source === "live";
    /** Name by which the address knows it, where there are several. */
    this.key = "";
    /** Grows with every change of a table. */
    this.revision = 0;
    /** Grows with every change of the names of VMs. */
    this.renamings = 0;
    /** Whether the page showed an earlier start of this datacenter, or another one. */
    this.replaces = false;
    /** @type {About} */
    this.about = { ...whole.about, vms: [] };
    this.name = whole.about.datacenter;
    /** @type {{ [table: string]: Map<string, any> }} */
    this.tables = {};
    /** @type {{ [log: string]: any[] }} */
    this.logs = {};
    this.counts = whole.counts;
    this.chunks = whole.chunks;
    /** @type {Frame[]} */
    this.recent = [];
    /** @type {Frame[] | null} */
    this.past = null;
    /** @type {number | null | undefined} number of the chunk that is on its way */
    this.coming = null;
    this.room = 1;
    /** Number of VMs for which the hosts have their places on the map. */
    this.plannedVms = 0;
    this.reader = new Reader(whole.about.hosts.length, whole.about.added_hosts);
    this.change(whole);
  }

  /** Frames around the playhead, in their order. */
  get frames() {
    return this.past ?? this.recent;
  }

  get first() {
    return this.counts[0]?.[0] ?? 0;
  }

  get last() {
    return this.counts.at(-1)?.[0] ?? 0;
  }

  /** The last instant, or its rounding if that is later: rows have rounded instants, and no later frame comes during a pause. */
  get present() {
    return Math.max(this.last, Number(this.last.toFixed(1)), Number(this.last.toFixed(3)));
  }

  /** Whether time has jumped after the sample in `row` of `counts`, as with `fusion time advance`. @param {number} row */
  jumpsAfter(row) {
    const { counts, about } = this, between = (counts[row]?.[0] + counts[row + 1]?.[0]) / 2;
    return !counts[row]?.at(-1) && (about.jumps ?? []).some((/** @type {{ began: number, ended: number }} */ it) => it.began < between && between < it.ended);
  }

  /** The instants of the samples around `time`, if it is within a jump. @param {number} time */
  jumpAt(time) {
    if (!this.about.jumps) return null;
    const { counts } = this, row = counts.findLastIndex(([at]) => at < time - 1);
    return this.jumpsAfter(row) && time < counts[row + 1][0] ? [counts[row][0], counts[row + 1][0]] : null;
  }

  /** Applies changes of tables; views read them as lists in `about`. @param {Changes} changes */
  change({ tables = {}, logs = {}, facts = {}, chunks = null }) {
    this.revision++;
    for (const [name, rows] of Object.entries(tables)) {
      if (name === "vms") {
        for (const [row, [vm]] of Object.entries(rows)) this.about.vms[Number(row)] = vm;
        this.renamings++;
        continue;
      }
      const table = (this.tables[name] ??= new Map());
      for (const [key, row] of Object.entries(rows)) row === null ? table.delete(key) : table.set(key, row);
      this.about[name] = [...table.values()];
    }
    for (const [name, rows] of Object.entries(logs)) {
      const log = (this.logs[name] = this.about[name] ??= []);
      for (const row of rows) log.push(row);
    }
    Object.assign(this.about, facts);
    if (chunks) this.forget(chunks);
  }

  /** Adds a frame that has just come. @param {Uint8Array} bytes */
  add(bytes) {
    const [frame] = this.reader.read(bytes), { recent, counts } = this;
    recent.push(frame);
    const kept = Math.max(60, Math.min(KEPT, KEPT_BYTES / bytes.length | 0));
    if (recent.length > kept) recent.splice(0, kept / 3 | 0);
    this.grow(frame);
    if (this.last < frame.time) counts.push([frame.time, ...frame.count, Number(frame.gap)]);
    if (this.live && counts.length > MOST_COUNTS) {
      counts.splice(0, MOST_COUNTS / 10);
      this.forget(this.chunks);
    }
  }

  /** Drops all that was over before the first second that is kept. @param {Chunk[]} chunks that the server has now */
  forget(chunks) {
    this.chunks = chunks;
    const kept = this.counts.findIndex(([time]) => time >= (chunks[0]?.[1] ?? 0)), { first } = this;
    if (kept > 0) this.counts.splice(0, kept);
    for (const log of Object.values(this.logs)) {
      const fresh = log.findIndex(([time]) => !(time < first));
      log.splice(0, fresh < 0 ? log.length : fresh);
    }
    for (const [name, table] of Object.entries(this.tables)) {
      const before = table.size;
      for (const [key, row] of table) if (ENDS.some((end) => typeof row[end] === "number" && row[end] < first)) table.delete(key);
      if (table.size < before) this.about[name] = [...table.values()];
    }
  }

  /** Gets the minutes before the page was opened, so that it shows a failure from its beginning. */
  async lookBack() {
    const older = (await this.fetch(this.chunks.slice(-BACK))).filter((frame) => frame.time < this.recent[0].time);
    this.recent.unshift(...older);
  }

  /** @param {Chunk[]} chunks */
  async fetch(chunks) {
    const parts = await Promise.all(chunks.map(([number]) => this.source.chunk(number)));
    const reader = new Reader(this.about.hosts.length, this.about.added_hosts), frames = parts.flatMap((bytes) => (bytes ? reader.all(bytes) : []));
    frames.forEach((frame) => this.grow(frame));
    return frames;
  }

  /** VMs on the fullest host so far, so that lights keep their size while VMs move. @param {Frame} frame */
  grow(frame) {
    const { start } = byHost(frame, this.about.hosts.length);
    for (let host = 0; host < this.about.hosts.length; host++) this.room = Math.max(this.room, start[host + 1] - start[host]);
  }

  /** Gets the frames around `time`, if they are not in memory. Returns whether they have come. @param {number} time */
  async reach(time) {
    if (this.recent.length && time >= this.recent[0].time) {
      const back = this.past !== null;
      this.past = null;
      return back;
    }
    const { past, chunks } = this, at = Math.max(0, chunks.findLastIndex(([, first]) => first <= time)), wanted = chunks[at]?.[0];
    if (this.coming === wanted || (past?.length && time >= past[0].time && time <= past[past.length - 1].time)) return false;
    this.coming = wanted;
    try {
      const frames = await this.fetch(chunks.slice(Math.max(0, at - 1), at + 2));
      if (this.coming !== wanted || !frames.length) return false; // the playhead has gone on
      this.past = frames;
      return true;
    } finally {
      if (this.coming === wanted) this.coming = null;
    }
  }
}

/** VMs of each host, in the order of their rows: `rows[start[h] .. start[h + 1]]`. @param {Frame} frame @param {number} hosts */
export function byHost(frame, hosts) {
  const start = new Uint32Array(hosts + 1), rows = new Uint32Array(frame.vmHost.length), { vmHost, vmState } = frame;
  for (let vm = 0; vm < vmHost.length; vm++) if (vmHost[vm] < hosts && vmState[vm] !== GONE) start[vmHost[vm] + 1]++;
  for (let h = 0; h < hosts; h++) start[h + 1] += start[h];
  const next = start.slice();
  for (let vm = 0; vm < vmHost.length; vm++) if (vmHost[vm] < hosts && vmState[vm] !== GONE) rows[next[vmHost[vm]]++] = vm;
  return { start, rows };
}

/** The host that a VM was on before a frame, also if it has waited for another since. @param {Frame[]} frames @param {number} index @param {number} vm */
export function hostBefore(frames, index, vm) {
  let at = index - 1;
  while (at > 0 && frames[at].vmState[vm] === WAITS && frames[at].vmHost[vm] === NO_HOST) at--;
  return frames[at].vmHost[vm] ?? NO_HOST;
}

/** The last frame at or before a time. @param {{ frames: Frame[] }} run @param {number} time */
export function indexAt({ frames }, time) {
  let low = 0, high = frames.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    frames[middle].time <= time ? (low = middle) : (high = middle - 1);
  }
  return low;
}

/** VMs are known as services by the part of their name before the number. @param {string} name */
export const serviceOf = (name) => name.replace(/[-_.]?\d+$/, "");
