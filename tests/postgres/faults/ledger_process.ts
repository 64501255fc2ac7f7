// A replica that hosts the ledger on the database of its argument, until it is killed or its input ends.

import { setLogger } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { Ledger, Ledgers } from "../ledger.ts";

setLogger(() => {});
await using entities = await Entities.open(Deno.args[0]!);
entities.host(Ledgers, () => new Ledger({ total: 0 }));
await Deno.stdin.readable.pipeTo(new WritableStream());
