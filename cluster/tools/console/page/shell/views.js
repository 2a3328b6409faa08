/**
 * Views of the page, with their names and icons.
 * @import { View } from "../types.js"
 */
import * as alarms from "../views/alarms.js";
import * as balance from "../views/balance.js";
import * as failures from "../views/failures.js";
import * as inventory from "../views/inventory.js";
import * as map from "../views/map.js";
import * as moves from "../views/moves.js";
import * as network from "../views/network.js";
import * as runs from "../views/runs.js";
import * as storage from "../views/storage.js";

/** @type {{ [view: string]: [name: string, icon: string, content: View] }} */
export const VIEWS = {
  map: ["Map", "M3 4h5v16H3zM10 4h5v16h-5zM17 4h4v16h-4M5 8h1M5 11h1M12 8h1M12 11h1", map],
  inventory: ["Inventory", "M4 5h16v14H4zM4 10h16M4 14.5h16M9 5v14", inventory],
  failures: ["Failures", "M3 12h4l2-6 4 12 2-6h6", failures],
  moves: ["Migrations", "M3 8h13M12 4l4 4-4 4M21 16H8M12 12l-4 4 4 4", moves],
  balance: ["DRS", "M12 4v16M7 20h10M4 7h16M4 7l-2 6h4zM20 7l-2 6h4z", balance],
  network: ["Network", "M12 3v6M5 21v-5h14v5M12 9v7M9 3h6v6H9zM3 21h4M17 21h4", network],
  storage: ["Storage", "M4 6c0-3 16-3 16 0v12c0 3-16 3-16 0zM4 6c0 3 16 3 16 0M4 12c0 3 16 3 16 0", storage],
  alarms: ["Alarms", "M6 16v-5a6 6 0 0 1 12 0v5l2 2H4zM10 21h4", alarms],
  runs: ["Runs", "M4 19V9M10 19V5M16 19v-7M22 19H2", runs],
};
