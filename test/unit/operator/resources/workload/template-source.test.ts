import { expect, test } from "vitest";
import { matchesTemplateSource, templateSource } from "#/operator/resources/workload/template-source.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const original = etcdCluster();
const withSpec = (spec: Parameters<typeof etcdCluster>[0]) => {
  const cluster = etcdCluster(spec);
  return { ...cluster, metadata: { ...cluster.metadata, generation: 2 } };
};

test.each<[name: string, cluster: ReturnType<typeof etcdCluster>, isSame: boolean]>([
  ["nothing has changed", original, true],
  ["only a field outside the template has changed", withSpec({ replicas: 5 }), true],
  ["a flag has changed", withSpec({ server: { snapshotCount: 20_000 } }), false],
  ["the image has changed", withSpec({ image: { repository: "registry/other" } }), false],
  ["the release has changed", withSpec({ version: "0.3.0" }), false],
  [
    "a newer CRD fills in more defaults within the same generation",
    etcdCluster({ server: { snapshotCount: 1 } }),
    true,
  ],
])("detects whether the spec fields behind the pod template have changed when %s", (_name, cluster, isSame) => {
  expect(matchesTemplateSource(cluster, templateSource(original))).toBe(isSame);
});
