import { assertEquals } from "@std/assert";
import { Channel, ChannelReader } from "../../../src/topics/channel.ts";
import { test } from "../../support/pure.ts";

test("a channel does not keep the last item that its reader has taken", () => {
  const channel = new Channel(1);
  const reader = new ChannelReader(channel, () => {});
  channel.confirm();
  channel.append('{"value":1}');
  assertEquals([reader.take()?.decode(), reader.take()?.decode()], [{ kind: "reset" }, { kind: "value", value: 1 }]);
  assertEquals(channel.last.text, "");
});
