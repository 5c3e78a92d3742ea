import { expect, test } from "vitest";
import { podTemplate } from "#/operator/resources/pod/pod-template.ts";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import { templateChange } from "#/operator/resources/workload/template-change.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { ANNOTATIONS, LABELS } from "#/operator/types/names.ts";
import { everyJob } from "#/test/support/operator/operator-jobs.ts";
import { BUCKET, etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const podMetadata = { labels: { team: "shop" }, annotations: { "linkerd.io/inject": "disabled" } };
const nodeAffinity = {
  requiredDuringSchedulingIgnoredDuringExecution: {
    nodeSelectorTerms: [{ matchExpressions: [{ key: "disk", operator: "In", values: ["ssd"] }] }],
  },
} as const;

function everyPod(spec: EtcdClusterSpecInput) {
  const jobs = Object.values(everyJob(BUCKET, spec));
  return [podTemplate(etcdCluster(spec), PLATFORM), ...jobs.map((job) => job.spec.template)];
}

function changeCause(before: EtcdClusterSpecInput, after: EtcdClusterSpecInput): string {
  const existing = statefulSet(etcdCluster(before), PLATFORM, { replicas: 3 });
  const cluster = etcdCluster(after);
  const changed = { ...cluster, metadata: { ...cluster.metadata, generation: 2 } };
  return templateChange(changed, PLATFORM, existing, { diskBytes: 10 * 2 ** 30 }).cause;
}

test("members and Jobs get the labels, the annotations and the node affinity", () => {
  for (const pod of everyPod({ podMetadata, scheduling: { nodeAffinity } }))
    expect(pod).toMatchObject({ metadata: podMetadata, spec: { affinity: { nodeAffinity } } });
});

test("members keep their anti-affinity when a node affinity is set", () => {
  const { affinity } = podTemplate(etcdCluster({ scheduling: { nodeAffinity } }), PLATFORM).spec;
  expect(affinity).toEqual({ ...podTemplate(etcdCluster(), PLATFORM).spec.affinity, nodeAffinity });
});

test("a user cannot replace or add the labels by which the operator finds pods", () => {
  const labels = { [LABELS.component]: "other", [LABELS.cluster]: "other", [LABELS.backup]: "other" };
  const pods = everyPod({ podMetadata: { labels, annotations: { [ANNOTATIONS.templateHash]: "other" } } });
  expect(JSON.stringify(pods)).not.toContain('"other"');
});

test("adding, changing or removing metadata counts as a spec change, so the restart is not queued with upgrades", () => {
  expect(changeCause({}, { podMetadata })).toBe("Spec");
  expect(changeCause({ podMetadata }, { podMetadata: { labels: { team: "other" } } })).toBe("Spec");
  expect(changeCause({ podMetadata }, {})).toBe("Spec");
});

test("empty metadata restarts nothing", () => {
  expect(changeCause({}, { podMetadata: { labels: {}, annotations: {} } })).toBe("None");
});
