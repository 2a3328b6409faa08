/** What people can do with a host, below its figures. @import { Page } from "./types.js" */
import { ActionButtons } from "./menu.js";

/** @param {Page} page @param {string} host */
export const HostActions = (page, host) => ActionButtons(page, "host", host);
