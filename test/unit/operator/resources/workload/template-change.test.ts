import { expect, test } from "vitest";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import { quotaFromCommand } from "#/operator/resources/pod/server-arguments.ts";
import { type ExistingStatefulSet, templateChange } from "#/operator/resources/workload/template-change.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const GiB = 2 ** 30;
const UPGRADED_PLATFORM = { ...PLATFORM, image: "localhost/kvorum:new" };
const SMALL: EtcdClusterSpecInput = { storage: { size: "2Gi" } };
const LARGE: EtcdClusterSpecInput = { storage: { size: "8Gi" } };

/** Returns the same cluster with another spec and a new generation. */
function withSpec(spec: EtcdClusterSpecInput) {
  const cluster = etcdCluster(spec);
  return { ...cluster, metadata: { ...cluster.metadata, generation: 2 } };
}

const existing: ExistingStatefulSet = statefulSet(etcdCluster(SMALL), PLATFORM, { replicas: 3 });
const gibibytesToBytes = (gibibytes: number) => gibibytes * GiB;

test("a larger volume does not change the template, whether or not it has been expanded yet", () => {
  for (const size of [2, 8]) {
    const change = templateChange(withSpec(LARGE), PLATFORM, existing, { diskBytes: gibibytesToBytes(size) });
    expect(change).toEqual({
      cause: "None",
      lastCause: "Spec",
      preserved: { quota: { preservedBytes: GiB }, serviceAccountName: "x-kvorum" },
    });
  }
});

test("if the template changes for another reason, the quota follows the actual disk size, not the requested one", () => {
  const spec = { ...LARGE, resources: { limits: { memory: "1Gi" } } };
  expect(templateChange(withSpec(spec), PLATFORM, existing, { diskBytes: gibibytesToBytes(2) })).toEqual({
    cause: "Spec",
    lastCause: "Spec",
    preserved: { quota: { diskBytes: 2 * GiB }, serviceAccountName: "x-kvorum" },
  });
  expect(
    templateChange(withSpec(LARGE), UPGRADED_PLATFORM, existing, { diskBytes: gibibytesToBytes(8) }),
  ).toMatchObject({
    cause: "Operator",
    preserved: { quota: { diskBytes: 8 * GiB } },
  });
});

test("a template that was built for a larger disk does not change again", () => {
  const grown = statefulSet(withSpec(LARGE), UPGRADED_PLATFORM, {
    replicas: 3,
    preserved: { quota: { diskBytes: 8 * GiB } },
    cause: "Operator",
  });
  expect(quotaFromCommand(grown.spec.template.spec.containers[0]?.command ?? [])).toBe(4 * GiB);
  expect(templateChange(withSpec(LARGE), UPGRADED_PLATFORM, grown, { diskBytes: gibibytesToBytes(8) })).toMatchObject({
    cause: "None",
    lastCause: "Operator",
  });
});

test("removing the quota from the spec resets it to follow the disk size", () => {
  const withExplicitQuota = statefulSet(etcdCluster({ ...LARGE, server: { quotaBackendBytes: "1Gi" } }), PLATFORM, {
    replicas: 3,
  });
  expect(
    templateChange(withSpec(LARGE), PLATFORM, withExplicitQuota, { diskBytes: gibibytesToBytes(8) }),
  ).toMatchObject({
    cause: "Spec",
    preserved: { quota: { diskBytes: 8 * GiB } },
  });
});

test("a cluster keeps the name of its ServiceAccount", () => {
  const former = statefulSet(etcdCluster(SMALL), PLATFORM, { replicas: 3, preserved: { serviceAccountName: "x" } });
  expect(templateChange(etcdCluster(SMALL), PLATFORM, former, { diskBytes: gibibytesToBytes(2) })).toMatchObject({
    cause: "None",
    preserved: { serviceAccountName: "x" },
  });
  expect(
    templateChange(etcdCluster(SMALL), UPGRADED_PLATFORM, former, { diskBytes: gibibytesToBytes(2) }),
  ).toMatchObject({
    preserved: { serviceAccountName: "x" },
  });
});
