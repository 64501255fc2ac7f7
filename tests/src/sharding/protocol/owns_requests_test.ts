import { assertEquals } from "@std/assert";
import * as owns from "../../../../src/sharding/protocol/owns_requests.ts";
import { textOfValue } from "../../../../src/actor/spi.ts";

Deno.test("`owns` requests keep the wire format that released nodes read", () => {
  const requests = [
    owns.ownershipRequest("cart", 3),
    owns.projectionRequest("cart", 3, "totals"),
    owns.forwardingRequest("cart", 3, "coming"),
    owns.graceRequest("a"),
    owns.loanOffer("job", "a"),
    owns.loanRequest("job", "b", 2),
  ];
  assertEquals(requests.map((request) => textOfValue(request)), [
    '{"type":"owns","kind":"cart","index":3}',
    '{"type":"owns","kind":"cart","index":3,"projection":"totals"}',
    '{"type":"owns","kind":"cart","index":3,"backlog":"coming"}',
    '{"type":"owns","kind":"","index":0,"spare":"a"}',
    '{"type":"owns","kind":"","index":0,"loan":{"kind":"job","from":"a"}}',
    '{"type":"owns","kind":"","index":0,"loan":{"kind":"job","from":"b","room":2}}',
  ]);
});
