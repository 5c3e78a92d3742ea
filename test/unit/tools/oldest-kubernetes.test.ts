import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { KUBERNETES_MINORS, NEWEST_KUBERNETES_MINOR } from "#/tools/kubernetes/binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { OLDEST_KUBERNETES } from "#/test/support/kubernetes/oldest-kubernetes.ts";

test.each(["README.md", "charts/kvorum/README.md", "docs/operator/install.md"])(
  "%s states the same minimum Kubernetes version as the chart, which CI tests",
  (page) => {
    const matches = readFileSync(join(repositoryRoot, page), "utf8").matchAll(/Kubernetes\s(1\.\d+)\sor\snewer/g);
    expect(new Set(Array.from(matches, ([, minor]) => minor))).toEqual(new Set([OLDEST_KUBERNETES]));
  },
);

test("the tested Kubernetes versions range from the oldest to the newest supported one", () => {
  expect([KUBERNETES_MINORS[0], KUBERNETES_MINORS.at(-1)]).toEqual([OLDEST_KUBERNETES, NEWEST_KUBERNETES_MINOR]);
});
