import { expect, test } from "vitest";
import { covers } from "../../../../operator/kube/covers.ts";

const LIVE = {
  spec: { ports: [{ name: "client", port: 2379, protocol: "TCP" }], type: "ClusterIP" },
  labels: { a: "1" },
};

test.each<[name: string, desired: unknown, isCovered: boolean]>([
  ["the same", LIVE, true],
  ["less, as before defaults are filled in", { spec: { ports: [{ name: "client" }] } }, true],
  ["what is not given", { spec: { type: undefined } }, true],
  ["another value", { labels: { a: "2" } }, false],
  ["a field more", { labels: { b: "1" } }, false],
  ["an item more", { spec: { ports: [{ name: "client" }, { name: "peer" }] } }, false],
  ["an object where there is none", { spec: { type: {} } }, false],
])("an object covers %s: %#", (_name, desired, isCovered) => {
  expect(covers(LIVE, desired)).toBe(isCovered);
});
