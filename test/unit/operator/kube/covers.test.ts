import { expect, test } from "vitest";
import { covers } from "#/operator/kube/covers.ts";

/**
 * An object as the API server returns it. It covers a desired object if it has all of that object's fields with the
 * same values.
 */
const LIVE = {
  spec: { ports: [{ name: "client", port: 2379, protocol: "TCP" }], type: "ClusterIP" },
  labels: { a: "1" },
};

test.each<[name: string, desired: unknown, isCovered: boolean]>([
  ["covers an identical object", LIVE, true],
  [
    "covers a subset, such as the object before defaults are filled in",
    { spec: { ports: [{ name: "client" }] } },
    true,
  ],
  ["covers an undefined field", { spec: { type: undefined } }, true],
  ["does not cover a different value", { labels: { a: "2" } }, false],
  ["does not cover an extra field", { labels: { b: "1" } }, false],
  ["does not cover an extra array item", { spec: { ports: [{ name: "client" }, { name: "peer" }] } }, false],
  ["does not cover an object in place of a string", { spec: { type: {} } }, false],
])("a live object %s: %#", (_name, desired, isCovered) => {
  expect(covers(LIVE, desired)).toBe(isCovered);
});
