// What each request does to a workflow in each state of its life.

import { assertEquals } from "@std/assert";
import { test } from "../../../support/pure.ts";
import { type Cell, cellOf, REQUESTS, STATES } from "./lifecycle_states.ts";

/**
 * The workflow books and pays, each with an undo, and tidies up if it is cancelled. A row has five columns:
 *
 *     request | its reply | the status a moment later | the end, once all is repaired | the effects since the request
 *
 * "by" names the reason with which it is undone or terminated. A request under "no change" has the reply in brackets,
 * and otherwise the row of "nothing". An unstarted workflow has no parent. While a workflow is queued, the timeout of
 * its kind ends the one that has its slot.
 */
const TABLE: Record<string, string> = {
  "unstarted": `
    nothing            |       | none            | done                 | book pay
    start              | true  | running         | done                 | book pay
    skipping start     | true  | done            | done                 | next
    waiting start      | true  | done            | done                 | next
    replacing start    | true  | done            | done                 | next
    no change (refused): message, fork
    no change (false): cancel, terminate, pause, resume, retry, skip, delete, rerun
    no change: parent's cancel, parent's timeout, parent's terminate, timeout, replace`,
  "unstarted, cancelled early": `
    nothing            |       | none            | by earlier cancel    |
    start              | true  | undone          | by earlier cancel    |
    cancel             | true  | none            | by cancel            |
    skipping start     | true  | undone          | by earlier cancel    |
    waiting start      | true  | undone          | by earlier cancel    |
    replacing start    | true  | undone          | by earlier cancel    |
    no change (refused): message, fork
    no change: parent's cancel, parent's timeout, parent's terminate, timeout, replace
    no change (false): terminate, pause, resume, retry, skip, delete, rerun`,
  "delayed": `
    nothing            |       | delayed         | done                 | book pay
    cancel             | true  | undone          | by cancel            |
    parent's cancel    |       | undone          | by parent's cancel   |
    parent's timeout   |       | undone          | by timeout           | book pay tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | running         | done                 | book pay
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | delayed, paused | done                 | book pay
    waiting start      | true  | delayed         | done                 | next
    replacing start    | true  | delayed         | done                 | next
    no change (false): start, resume, retry, skip, rerun, skipping start
    no change: message, replace
    no change (refused): fork, delete`,
  "delayed, paused": `
    nothing            |       | delayed, paused | done                 | book pay
    cancel             | true  | undone          | by cancel            |
    parent's cancel    |       | undone          | by parent's cancel   |
    parent's timeout   |       | undone          | by timeout           |
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | running, paused | done                 | book pay
    terminate          | true  | terminated      | by terminate         |
    resume             | true  | delayed         | done                 | book pay
    waiting start      | true  | delayed, paused | done                 | next
    replacing start    | true  | delayed, paused | done                 | next
    no change (false): start, pause, retry, skip, rerun, skipping start
    no change: message, replace
    no change (refused): fork, delete`,
  "queued": `
    nothing            |       | queued          | done                 | book pay
    cancel             | true  | undone          | by cancel            |
    parent's cancel    |       | undone          | by parent's cancel   |
    parent's timeout   |       | undone          | by timeout           |
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | running         | done                 | book pay
    replace            |       | undone          | by replace           |
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | queued, paused  | done                 | book pay
    waiting start      | true  | queued          | done                 | book pay next
    replacing start    | true  | queued          | done                 | next
    no change (false): start, resume, retry, skip, rerun, skipping start
    no change: message
    no change (refused): fork, delete`,
  "queued, paused": `
    nothing            |       | queued, paused  | done                 | book pay
    cancel             | true  | undone          | by cancel            |
    parent's cancel    |       | undone          | by parent's cancel   |
    parent's timeout   |       | undone          | by timeout           |
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | running, paused | done                 | book pay
    replace            |       | undone          | by replace           |
    terminate          | true  | terminated      | by terminate         |
    resume             | true  | queued          | done                 | book pay
    waiting start      | true  | queued, paused  | done                 | book pay next
    replacing start    | true  | queued, paused  | done                 | next
    no change (false): start, pause, retry, skip, rerun, skipping start
    no change: message
    no change (refused): fork, delete`,
  "queued, paused when the rate allowed it": `
    nothing            |       | running, paused | done                 | book pay
    cancel             | true  | undone          | by cancel            |
    parent's cancel    |       | undone          | by parent's cancel   |
    parent's timeout   |       | undone          | by timeout           |
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undone          | by timeout           |
    replace            |       | undone          | by replace           |
    terminate          | true  | terminated      | by terminate         |
    resume             | true  | queued          | done                 | book pay
    waiting start      | true  | running, paused | done                 | book pay next
    replacing start    | true  | queued, paused  | done                 | next
    no change (false): start, pause, retry, skip, rerun, skipping start
    no change: message
    no change (refused): fork, delete`,
  "queued, held": `
    nothing            |       | held            | done                 | book pay
    cancel             | true  | undone          | by cancel            |
    parent's cancel    |       | undone          | by parent's cancel   |
    parent's timeout   |       | undone          | by timeout           |
    parent's terminate |       | terminated      | by parent's end      |
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | held, paused    | done                 | book pay
    waiting start      | true  | held            | done                 | next
    replacing start    | true  | held            | done                 | next
    no change (false): start, resume, skip, rerun, skipping start
    no change: message, timeout, replace
    no change (true): retry
    no change (refused): fork, delete`,
  "running, waiting for a message": `
    nothing            |       | running         | done                 |
    message            |       | done            | done                 |
    cancel             | true  | undone          | by cancel            | tidy refund unbook
    parent's cancel    |       | undone          | by parent's cancel   | tidy refund unbook
    parent's timeout   |       | undone          | by timeout           | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undone          | by timeout           | tidy refund unbook
    replace            |       | undone          | by replace           | tidy refund unbook
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | running, paused | done                 |
    waiting start      | true  | running         | done                 | next
    replacing start    | true  | done            | done                 | tidy refund unbook next
    no change (false): start, resume, retry, skip, rerun, skipping start
    no change (refused): fork, delete`,
  "running, waiting for a child": `
    nothing            |       | running         | done                 |
    cancel             | true  | undone          | by cancel            | tidy refund unbook
    parent's cancel    |       | undone          | by parent's cancel   | tidy refund unbook
    parent's timeout   |       | undone          | by timeout           | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undone          | by timeout           | tidy refund unbook
    replace            |       | undone          | by replace           | tidy refund unbook
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | running, paused | done                 |
    skip               | true  | done            | done                 |
    waiting start      | true  | running         | done                 | next
    replacing start    | true  | done            | done                 | tidy refund unbook next
    no change (false): start, resume, retry, rerun, skipping start
    no change: message
    no change (refused): fork, delete`,
  "running, with a start waiting": `
    nothing            |       | running         | done                 | next
    start              | true  | running         | running              | book pay
    message            |       | done            | done                 | next
    cancel             | true  | undone          | by cancel            | tidy refund unbook
    parent's cancel    |       | done            | done                 | tidy refund unbook next
    parent's timeout   |       | done            | done                 | tidy refund unbook next
    parent's terminate |       | done            | done                 | next
    timeout            |       | done            | done                 | tidy refund unbook next
    replace            |       | queued          | queued               | tidy refund unbook
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | running, paused | done                 | next
    no change (false): resume, retry, skip, rerun
    no change (refused): fork, delete
    no change (true): skipping start, waiting start, replacing start`,
  "running, in a step": `
    nothing            |       | running         | done                 | pay
    cancel             | true  | undoing         | by cancel            | pay refund unbook
    parent's cancel    |       | undoing         | by parent's cancel   | pay refund unbook
    parent's timeout   |       | undoing         | by timeout           | unbook pay refund
    parent's terminate |       | terminated      | by parent's end      | pay
    timeout            |       | undoing         | by timeout           | unbook pay refund
    replace            |       | undoing         | by replace           | pay refund unbook
    terminate          | true  | terminated      | by terminate         | pay
    pause              | true  | running, paused | done                 | pay
    retry              | true  | running         | done                 | pay pay
    waiting start      | true  | running         | done                 | pay next
    replacing start    | true  | undoing         | done                 | pay refund unbook next
    no change (false): start, resume, rerun, skipping start
    no change: message
    no change (true): skip
    no change (refused): fork, delete`,
  "running, retrying a step": `
    nothing            |       | running         | done                 | pay
    cancel             | true  | undoing         | by cancel            | unbook pay refund
    parent's cancel    |       | undoing         | by parent's cancel   | unbook pay refund
    parent's timeout   |       | undone          | by timeout           | refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undone          | by timeout           | refund unbook
    replace            |       | undoing         | by replace           | unbook pay refund
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | running, paused | done                 | pay
    skip               | true  | running         | done                 |
    waiting start      | true  | running         | done                 | pay next
    replacing start    | true  | undoing         | done                 | unbook pay refund next
    no change (false): start, resume, rerun, skipping start
    no change: message
    no change (true): retry
    no change (refused): fork, delete`,
  "running, retrying a step without an undo": `
    nothing            |       | running         | done                 | mail
    cancel             | true  | undone          | by cancel            | tidy refund unbook
    parent's cancel    |       | undone          | by parent's cancel   | tidy refund unbook
    parent's timeout   |       | undone          | by timeout           | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undone          | by timeout           | tidy refund unbook
    replace            |       | undone          | by replace           | tidy refund unbook
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | running, paused | done                 | mail
    skip               | true  | done            | done                 |
    waiting start      | true  | running         | done                 | mail next
    replacing start    | true  | done            | done                 | tidy refund unbook next
    no change (false): start, resume, rerun, skipping start
    no change: message
    no change (true): retry
    no change (refused): fork, delete`,
  "running, held by a step": `
    nothing            |       | held            | done                 | pay
    cancel             | true  | held            | by cancel            | unbook pay refund
    parent's cancel    |       | held            | by parent's cancel   | unbook pay refund
    parent's timeout   |       | held            | by timeout           | unbook pay refund
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | held            | by timeout           | unbook pay refund
    replace            |       | held            | by replace           | unbook pay refund
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | held, paused    | done                 | pay
    skip               | true  | running         | done                 |
    waiting start      | true  | held            | done                 | pay next
    replacing start    | true  | held            | done                 | unbook pay refund next
    no change (false): start, resume, rerun, skipping start
    no change: message
    no change (true): retry
    no change (refused): fork, delete`,
  "running, held by its code": `
    nothing            |       | held            | done                 |
    cancel             | true  | undone          | by cancel            | refund unbook
    parent's cancel    |       | undone          | by parent's cancel   | refund unbook
    parent's timeout   |       | undone          | by timeout           | refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undone          | by timeout           | refund unbook
    replace            |       | undone          | by replace           | refund unbook
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | held, paused    | done                 |
    waiting start      | true  | held            | done                 | next
    replacing start    | true  | done            | done                 | refund unbook next
    no change (false): start, resume, skip, rerun, skipping start
    no change: message
    no change (true): retry
    no change (refused): fork, delete`,
  "running, paused": `
    nothing            |       | running, paused | done                 |
    cancel             | true  | undoing, paused | by cancel            | tidy refund unbook
    parent's cancel    |       | undoing, paused | by parent's cancel   | tidy refund unbook
    parent's timeout   |       | undoing, paused | by timeout           | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undoing, paused | by timeout           | tidy refund unbook
    replace            |       | undoing, paused | by replace           | tidy refund unbook
    terminate          | true  | terminated      | by terminate         |
    resume             | true  | running         | done                 |
    waiting start      | true  | running, paused | done                 | next
    replacing start    | true  | undoing, paused | done                 | tidy refund unbook next
    no change (false): start, pause, retry, skip, rerun, skipping start
    no change: message
    no change (refused): fork, delete`,
  "running, held and paused": `
    nothing            |       | held, paused    | done                 |
    cancel             | true  | undoing, paused | by cancel            | tidy refund unbook
    parent's cancel    |       | undoing, paused | by parent's cancel   | tidy refund unbook
    parent's timeout   |       | undoing, paused | by timeout           | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undoing, paused | by timeout           | tidy refund unbook
    replace            |       | undoing, paused | by replace           | tidy refund unbook
    terminate          | true  | terminated      | by terminate         |
    resume             | true  | held            | done                 |
    retry              | true  | running, paused | done                 |
    waiting start      | true  | held, paused    | done                 | next
    replacing start    | true  | undoing, paused | done                 | tidy refund unbook next
    no change (false): start, pause, skip, rerun, skipping start
    no change: message
    no change (refused): fork, delete`,
  "running, idle under a concurrency": `
    nothing            |       | running         | done                 |
    message            |       | done            | done                 |
    cancel             | true  | undone          | by cancel            | tidy refund unbook
    parent's cancel    |       | undone          | by parent's cancel   | tidy refund unbook
    parent's timeout   |       | undone          | by timeout           | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undone          | by timeout           | tidy refund unbook
    replace            |       | undone          | by replace           | tidy refund unbook
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | running, paused | done                 |
    waiting start      | true  | running         | done                 | next
    replacing start    | true  | done            | done                 | tidy refund unbook next
    no change (false): start, resume, retry, skip, rerun, skipping start
    no change (refused): fork, delete`,
  "running, with a retry in a paused queue": `
    nothing            |       | queued          | done                 | pay
    cancel             | true  | undoing         | by cancel            | pay unbook refund
    parent's cancel    |       | undoing         | by parent's cancel   | pay unbook refund
    parent's timeout   |       | undoing         | by timeout           | refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    timeout            |       | undoing         | by timeout           | refund unbook
    replace            |       | undoing         | by replace           | pay unbook refund
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | running, paused | done                 | pay
    skip               | true  | running         | done                 |
    waiting start      | true  | queued          | done                 | pay next
    replacing start    | true  | undoing         | done                 | pay unbook refund next
    no change (false): start, resume, rerun, skipping start
    no change: message
    no change (true): retry
    no change (refused): fork, delete`,
  "returned, retrying a step": `
    nothing            |       | running         | done                 | mail
    parent's terminate |       | terminated      | terminated           |
    terminate          | true  | terminated      | terminated           |
    pause              | true  | running, paused | done                 | mail
    skip               | true  | done            | done                 |
    skipping start     | true  | running         | done                 | mail next
    waiting start      | true  | running         | done                 | mail next
    replacing start    | true  | running         | done                 | mail next
    no change (false): start, cancel, resume, rerun
    no change: message, parent's cancel, parent's timeout, timeout, replace
    no change (true): retry
    no change (refused): fork, delete`,
  "returned, waiting for a child": `
    nothing            |       | running         | done                 |
    parent's terminate |       | terminated      | terminated           |
    terminate          | true  | terminated      | terminated           |
    pause              | true  | running, paused | done                 |
    skip               | true  | done            | done                 |
    skipping start     | true  | running         | done                 | next
    waiting start      | true  | running         | done                 | next
    replacing start    | true  | running         | done                 | next
    no change (false): start, cancel, resume, retry, rerun
    no change: message, parent's cancel, parent's timeout, timeout, replace
    no change (refused): fork, delete`,
  "returned, held": `
    nothing            |       | held            | done                 | mail
    cancel             | false | done            | done                 |
    parent's terminate |       | terminated      | terminated           |
    terminate          | true  | terminated      | terminated           |
    pause              | true  | held, paused    | done                 | mail
    skip               | true  | done            | done                 |
    skipping start     | true  | held            | done                 | mail next
    waiting start      | true  | held            | done                 | mail next
    replacing start    | true  | held            | done                 | mail next
    no change (false): start, resume, rerun
    no change: message, parent's cancel, parent's timeout, timeout, replace
    no change (true): retry
    no change (refused): fork, delete`,
  "returned, paused": `
    nothing            |       | running, paused | done                 |
    parent's terminate |       | terminated      | terminated           |
    terminate          | true  | terminated      | terminated           |
    resume             | true  | running         | done                 |
    skipping start     | true  | running, paused | done                 | next
    waiting start      | true  | running, paused | done                 | next
    replacing start    | true  | running, paused | done                 | next
    no change (false): start, cancel, pause, retry, rerun
    no change: message, parent's cancel, parent's timeout, timeout, replace
    no change (true): skip
    no change (refused): fork, delete`,
  "cancelling, retrying its clean-up": `
    nothing            |       | undoing         | by earlier cancel    | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | undoing, paused | by earlier cancel    | tidy refund unbook
    skip               | true  | undone          | by earlier cancel    | refund unbook
    skipping start     | true  | undoing         | done                 | tidy refund unbook next
    waiting start      | true  | undoing         | done                 | tidy refund unbook next
    replacing start    | true  | undoing         | done                 | tidy refund unbook next
    no change (false): start, resume, rerun
    no change: message, parent's cancel, parent's timeout, timeout, replace
    no change (true): cancel, retry
    no change (refused): fork, delete`,
  "cancelling, held": `
    nothing            |       | held            | by earlier cancel    | tidy refund unbook
    cancel             | true  | undone          | by earlier cancel    | refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    replace            |       | undone          | by earlier cancel    | refund unbook
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | held, paused    | by earlier cancel    | tidy refund unbook
    skip               | true  | undone          | by earlier cancel    | refund unbook
    skipping start     | true  | held            | done                 | tidy refund unbook next
    waiting start      | true  | held            | done                 | tidy refund unbook next
    replacing start    | true  | done            | done                 | refund unbook next
    no change (false): start, resume, rerun
    no change: message, parent's cancel, parent's timeout, timeout
    no change (true): retry
    no change (refused): fork, delete`,
  "cancelling, paused": `
    nothing            |       | undoing, paused | by earlier cancel    | tidy refund unbook
    parent's terminate |       | terminated      | by parent's end      |
    terminate          | true  | terminated      | by terminate         |
    resume             | true  | undone          | by earlier cancel    | tidy refund unbook
    skipping start     | true  | undoing, paused | done                 | tidy refund unbook next
    waiting start      | true  | undoing, paused | done                 | tidy refund unbook next
    replacing start    | true  | undoing, paused | done                 | tidy refund unbook next
    no change (false): start, pause, retry, skip, rerun
    no change (refused): message, fork, delete
    no change (true): cancel
    no change: parent's cancel, parent's timeout, timeout, replace`,
  "undoing, retrying an undo": `
    nothing            |       | undoing         | by rejection         | unbook
    parent's terminate |       | terminated      | by parent's end      |
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | undoing, paused | by rejection         | unbook
    skip               | true  | undone          | by rejection         |
    skipping start     | true  | undoing         | done                 | unbook next
    waiting start      | true  | undoing         | done                 | unbook next
    replacing start    | true  | undoing         | done                 | unbook next
    no change (false): start, resume, rerun
    no change (refused): message, fork, delete
    no change (true): cancel, retry
    no change: parent's cancel, parent's timeout, timeout, replace`,
  "undoing, held": `
    nothing            |       | held            | by rejection         | unbook
    parent's terminate |       | terminated      | by parent's end      |
    terminate          | true  | terminated      | by terminate         |
    pause              | true  | held, paused    | by rejection         | unbook
    skip               | true  | undone          | by rejection         |
    skipping start     | true  | held            | done                 | unbook next
    waiting start      | true  | held            | done                 | unbook next
    replacing start    | true  | held            | done                 | unbook next
    no change (false): start, resume, rerun
    no change (refused): message, fork, delete
    no change (true): cancel, retry
    no change: parent's cancel, parent's timeout, timeout, replace`,
  "undoing, paused": `
    nothing            |       | undoing, paused | by rejection         | unbook
    parent's terminate |       | terminated      | by parent's end      |
    terminate          | true  | terminated      | by terminate         |
    resume             | true  | undoing         | by rejection         | unbook
    skip               | true  | undone          | by rejection         |
    skipping start     | true  | undoing, paused | done                 | unbook next
    waiting start      | true  | undoing, paused | done                 | unbook next
    replacing start    | true  | undoing, paused | done                 | unbook next
    no change (false): start, pause, rerun
    no change (refused): message, fork, delete
    no change (true): cancel, retry
    no change: parent's cancel, parent's timeout, timeout, replace`,
  "ended, done": `
    nothing            |       | done            | done                 |
    delete             | true  | none            | done                 | book pay mail
    skipping start     | true  | done            | done                 | next
    waiting start      | true  | done            | done                 | next
    replacing start    | true  | done            | done                 | next
    no change (false): start, cancel, terminate, pause, resume, retry, skip, rerun
    no change (refused): message
    no change: parent's cancel, parent's timeout, parent's terminate, timeout, replace
    no change (true): fork`,
  "ended, undone": `
    nothing            |       | undone          | by rejection         |
    delete             | true  | none            | done                 | book pay
    rerun              | true  | undone          | by rejection         | book unbook
    skipping start     | true  | done            | done                 | next
    waiting start      | true  | done            | done                 | next
    replacing start    | true  | done            | done                 | next
    no change (false): start, terminate, pause, resume, retry, skip
    no change (refused): message
    no change (true): cancel, fork
    no change: parent's cancel, parent's timeout, parent's terminate, timeout, replace`,
  "ended, terminated": `
    nothing            |       | terminated      | by earlier terminate |
    delete             | true  | none            | done                 | book pay
    rerun              | true  | running         | done                 | book pay
    skipping start     | true  | done            | done                 | next
    waiting start      | true  | done            | done                 | next
    replacing start    | true  | done            | done                 | next
    no change (false): start, terminate, pause, resume, retry, skip
    no change (refused): message
    no change (true): cancel, fork
    no change: parent's cancel, parent's timeout, parent's terminate, timeout, replace`,
  "deleted": `
    nothing            |       | none            | done                 | book pay mail
    start              | true  | done            | done                 | book pay mail
    skipping start     | true  | done            | done                 | next
    waiting start      | true  | done            | done                 | next
    replacing start    | true  | done            | done                 | next
    no change (refused): message, fork
    no change (false): cancel, terminate, pause, resume, retry, skip, delete, rerun
    no change: parent's cancel, parent's timeout, parent's terminate, timeout, replace`,
};

for (const [name, state] of Object.entries(STATES)) {
  test(`a workflow that is ${name} responds to each request as the lifecycle table specifies`, async () => {
    const cells = new Map<string, Cell>();
    for (const [request, how] of Object.entries(REQUESTS)) cells.set(request, await cellOf(state, how));
    assertEquals(rowsOf(cells), TABLE[name]!.trim().split("\n").map((row) => row.trim().replace(/ +/g, " ")));
  });
}

function rowsOf(cells: ReadonlyMap<string, Cell>): string[] {
  const sequelOf = ({ status, end, effects }: Cell) => `${status} | ${end} | ${effects}`;
  const usual = sequelOf(cells.get("nothing")!);
  const rows: string[] = [];
  const unchanged = new Map<string, string[]>();
  for (const [request, cell] of cells) {
    if (request === "nothing" || sequelOf(cell) !== usual) rows.push(`${request} | ${cell.reply} | ${sequelOf(cell)}`);
    else unchanged.set(cell.reply, [...unchanged.get(cell.reply) ?? [], request]);
  }
  for (const [reply, requests] of unchanged) rows.push(`no change${reply && ` (${reply})`}: ${requests.join(", ")}`);
  return rows.map((row) => row.trim().replace(/ +/g, " "));
}
