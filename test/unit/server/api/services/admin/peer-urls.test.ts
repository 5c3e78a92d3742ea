import { expect, test } from "vitest";
import { checkPeerUrls } from "#/server/api/services/admin/peer-urls.ts";

test.each([
  "http://127.0.0.1:2380",
  "https://m0.example:2380",
  "http://[::1]:2380",
  "unix://m0:1",
  "http://[fe80::1%eth0]:1",
])("accepts the peer URL %s", (url) => {
  expect(() => checkPeerUrls([url])).not.toThrow();
});

test.each([
  ["an empty list", []],
  ["an empty URL", [""]],
  ["a URL without a scheme", ["127.0.0.1:2380"]],
  ["an unsupported scheme", ["ftp://127.0.0.1:2380"]],
  ["a URL without a port", ["http://127.0.0.1"]],
  ["a URL with a path", ["http://127.0.0.1:2380/"]],
  ["an unclosed bracket", ["http://[::1"]],
  ["an unclosed bracket before a port", ["http://[::1:2380"]],
  ["an IPv6 address without brackets", ["http://::1:2380"]],
  ["a space in the host", ["http://a b:2380"]],
  ["a thousand URLs", Array.from({ length: 1000 }, (_, i) => `http://m:${String(i)}`)],
  ["one valid and one invalid URL", ["http://127.0.0.1:2380", ":"]],
])("rejects %s", (_, urls) => {
  expect(() => checkPeerUrls(urls)).toThrow("member-bad-urls");
});
