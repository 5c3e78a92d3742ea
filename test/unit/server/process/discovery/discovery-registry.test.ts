import { expect, test } from "vitest";
import {
  initialClusterText,
  sortByRegistration,
  isClusterFull,
  parseClusterSize,
  registryKeys,
} from "#/server/process/discovery/discovery-registry.ts";

const member = (key: string, createRevision: number, peers = `${key}=http://${key}:1`) => ({
  key,
  peers,
  createRevision: BigInt(createRevision),
});

test("uses the same registry keys as etcd", () => {
  expect(registryKeys("8A59", 0xbeefn)).toEqual({
    size: "/_etcd/registry/8A59/_config/size",
    members: "/_etcd/registry/8A59/members",
    self: "/_etcd/registry/8A59/members/beef",
  });
});

test.each([
  ["3", 3],
  ["+3", 3],
  ["0", undefined],
  ["-1", undefined],
  ["three", undefined],
  ["", undefined],
  ["3.5", undefined],
])("parses the size %j as %s", (text, size) => {
  expect(parseClusterSize(text)).toBe(size);
});

test("orders members by registration, and ignores invalid entries", () => {
  const members = sortByRegistration([member("b", 7), member("x", 1, "garbage"), member("c", 9), member("a", 3)]);
  expect(members.map(({ key }) => key)).toEqual(["a", "b", "c"]);
  expect(initialClusterText(members, 2)).toBe("a=http://a:1,b=http://b:1");
});

test.each([
  ["a", 1, false],
  ["b", 1, true],
  ["b", 2, false],
  ["new", 2, true],
  ["new", 3, false],
])("for member %s and a cluster size of %i, isFull returns %s", (self, size, full) => {
  expect(isClusterFull([member("a", 1), member("b", 2)], self, size)).toBe(full);
});
