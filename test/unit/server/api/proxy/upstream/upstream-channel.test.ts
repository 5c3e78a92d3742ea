import { expect, test } from "vitest";
import { isEncrypted } from "#/server/client/grpc-target.ts";

test.each([
  ["127.0.0.1:2379", false, false],
  ["127.0.0.1:2379", true, true],
  ["localhost:2379", true, true],
  ["http://127.0.0.1:2379", true, false],
  ["https://127.0.0.1:2379", false, true],
  ["unix:///run/etcd.sock", true, false],
  ["unixs:///run/etcd.sock", false, true],
])("%s (certificates configured: %s) is encrypted: %s", (endpoint, hasTls, expected) => {
  expect(isEncrypted(endpoint, hasTls ? {} : undefined)).toBe(expected);
});
