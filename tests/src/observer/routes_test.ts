import { assertEquals } from "@std/assert";
import { isMountPoint, routeOf } from "../../../src/observer/routes.ts";
import { test } from "../../support/pure.ts";

function segmentOf(url: string): string | undefined {
  return routeOf({ url } as Request)?.segment;
}

test("routeOf looks only at the end of a path, so that any prefix will do", () => {
  assertEquals(segmentOf("http://localhost/"), "");
  assertEquals(segmentOf("http://localhost"), "");
  assertEquals(segmentOf("http://localhost/state?a=/b"), "state");
  assertEquals(segmentOf("https://example.com/admin/observer/events"), "events");
  assertEquals(segmentOf("http://localhost//evil.example"), "evil.example");
});

test("routeOf() resolves dot segments in the path", () => {
  assertEquals(segmentOf("http://localhost/a/../../etc/passwd"), "passwd");
  assertEquals(segmentOf("http://localhost/a/%2e%2e/state"), "state");
  assertEquals(segmentOf("http://localhost/..%2fetc%2fpasswd"), "..%2fetc%2fpasswd");
});

test("routeOf() returns undefined for a request without a valid URL", () => {
  assertEquals([segmentOf(""), segmentOf("http://a b/"), segmentOf("/state")], [undefined, undefined, undefined]);
  const broken = {
    get url(): string {
      throw new TypeError("Invalid URL");
    },
  };
  assertEquals(routeOf(broken as Request), undefined);
});

test("isMountPoint() accepts only plain path segments", () => {
  assertEquals(["observer", "my-observer_2"].filter((segment) => !isMountPoint(segment)), []);
  assertEquals(["", "favicon.ico", "a%2fb", "..%2f", "javascript:x", "a;b"].filter(isMountPoint), []);
});
