// In-memory actors with `handover`, on replicas in processes of their own.

import { assertEquals } from "@std/assert";
import { deploy, NO_FAULTS } from "../../process/handover/deployment.ts";
import { newSchema, serverUrl } from "../clients.ts";

for (const usesTunnel of [false, true]) {
  for (const style of ["rolling", "blue-green"] as const) {
    const replicas = usesTunnel ? "replicas with listen: false" : "replicas on TCP";
    Deno.test(`handover keeps each state through a ${style} deployment of ${replicas}`, async () => {
      const url = new URL(serverUrl());
      url.searchParams.set("schema", newSchema());
      const { faults, log } = await deploy({ quietKeys: 500, style, discovery: { url: url.href, usesTunnel } });
      assertEquals(faults, NO_FAULTS, log);
    });
  }
}
