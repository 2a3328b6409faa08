/** What people can do with a VM, below its figures. @import { Page } from "./types.js" */
import { ActionButtons } from "./menu.js";

/** @param {Page} page @param {string} vm */
export const VmActions = (page, vm) => ActionButtons(page, "vm", vm);
