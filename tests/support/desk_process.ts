// Serves a `Desk` test actor in a separate process. Prints the port, and runs until it is killed.

import { Office } from "./desk.ts";
import "./dirty_buffers.ts";

const office = await Office.open();
console.log(office.port);
