/**
 * Shapes that several files of the page share. Browsers never load this file.
 * @import { Entry } from "./recorded.js"
 * @import { Frame, Run } from "./run.js"
 * @import { Child } from "./ui.js"
 *
 * Everything that is shown follows from the state. Most of it is in the address.
 * @typedef {{ view: string, at: number | null, speed: number, playing: boolean, find?: string, theme?: string,
 *   host?: string, vm?: string, menu?: string, run?: string, beside?: string, [choice: string]: any }} State
 * @typedef {(changes: { [choice: string]: any }) => void} Go changes the state; `null` removes a choice
 *
 * `next` is the time of the next attempt (`Date.now()`), `reason` the answer of a server that refuses.
 * @typedef {{ next: number, reason: string }} Trouble
 *
 * Where runs come from.
 * @typedef {{ follow: () => Promise<void>, choose?: (state: State) => unknown, trouble?: Trouble | null,
 *   runs?: Entry[], problem?: string }} Origin
 *
 * What views get. `other` is compared with `run`, and `problem` why it cannot be; `runs` are those to choose from.
 * `host` is the row of the chosen host or -1, `can` whether actions would be accepted.
 * @typedef {{ run: Run, other: Run | null, index: number, frame: Frame, time: number, state: State, go: Go,
 *   trouble: Trouble | null, host: number, can: boolean,
 *   runs: Entry[] | null, problem: string }} Page
 * @typedef {{ main: (page: Page) => Child, side?: (page: Page) => Child }} View
 */
export {};
