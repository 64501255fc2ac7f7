import { assertEquals } from "@std/assert";
import { Heartbeat } from "../../../remote/wire/heartbeat.ts";
import "../../support/dirty_buffers.ts";

const reading = { isListening: true, isStuck: false };

Deno.test({
  name: "Heartbeat pings a silent peer and declares it lost after the limit of silent intervals",
  permissions: "none",
  fn() {
    const heartbeat = new Heartbeat(3);
    assertEquals([heartbeat.beat(reading), heartbeat.beat(reading)], ["ping", "ping"]);
    heartbeat.heard();
    assertEquals(heartbeat.beat(reading), "quiet");
    assertEquals([heartbeat.beat(reading), heartbeat.beat(reading), heartbeat.beat(reading)], ["ping", "ping", "lost"]);
  },
});

Deno.test({
  name: "Heartbeat ignores silence and sends pongs while reading is paused",
  permissions: "none",
  fn() {
    const heartbeat = new Heartbeat(2);
    assertEquals(heartbeat.beat(reading), "ping");
    for (let n = 0; n < 10; n++) assertEquals(heartbeat.beat({ isListening: false, isStuck: false }), "pong");
    assertEquals([heartbeat.beat(reading), heartbeat.beat(reading)], ["ping", "lost"]);
  },
});

Deno.test({
  name: "Heartbeat drops a peer that sends but never reads, and keeps a slow reader",
  permissions: "none",
  fn() {
    const heartbeat = new Heartbeat(3);
    const stuck = (isListening: boolean) => {
      heartbeat.heard();
      return heartbeat.beat({ isListening, isStuck: true });
    };
    assertEquals(
      [stuck(true), stuck(false), heartbeat.beat({ isListening: false, isStuck: false })],
      ["quiet", "pong", "pong"],
    );
    assertEquals([stuck(true), stuck(false), stuck(true)], ["quiet", "pong", "lost"]);
  },
});
