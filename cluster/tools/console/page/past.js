/** What was known at a second of the timeline. Rows of tables have the beginning and the end of a state. */

/**
 * The state of something at `time`.
 * @template {{ began: number, ended?: number | null }} Row
 * @param {Row[] | undefined} rows
 * @param {number} time
 * @param {(row: Row) => boolean} [fits]
 * @returns {Row | undefined}
 */
export function stateAt(rows, time, fits = () => true) {
  const row = rows?.findLast((one) => one.began <= time && fits(one));
  return row && isOver(row.ended, time) ? undefined : row;
}

/**
 * The same, or the first state of all: what was read at first had been so before.
 * @template {{ began: number, ended?: number | null }} Row
 * @param {Row[] | undefined} rows
 * @param {number} time
 * @param {(row: Row) => boolean} [fits]
 * @returns {Row | undefined}
 */
export function knownAt(rows, time, fits = () => true) {
  const first = rows?.find(fits);
  return first && first.began > time ? first : stateAt(rows, time, fits);
}

/** Whether an instant was reached. @param {number | null | undefined} instant @param {number} time */
export const isOver = (instant, time) => instant != null && instant <= time;
