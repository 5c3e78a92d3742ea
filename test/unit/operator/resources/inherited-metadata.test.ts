import { expect, test } from "vitest";
import { inheritedFrom, inheritedPatch, withInheritedMetadata } from "#/operator/resources/inherited-metadata.ts";
import { clientService } from "#/operator/resources/network/client-service.ts";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import { ANNOTATIONS, LABELS } from "#/operator/types/names.ts";
import { BUCKET, etcdBackupStore, etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const RECORD = ANNOTATIONS.inheritedMetadata;
const labeled = (labels) => inheritedFrom({ inheritedMetadata: { labels } });
const metadataWith = (inherited) => withInheritedMetadata({ metadata: {} }, inherited).metadata;

test("absent or empty entries change no object", () => {
  const set = statefulSet(etcdCluster(), PLATFORM, { replicas: 3 });
  for (const inherited of [inheritedFrom({}), labeled({})])
    expect(withInheritedMetadata(set, inherited, set)).toBe(set);
  expect(inheritedPatch(set.metadata, undefined)).toBeUndefined();
});

test("service.labels and podMetadata take precedence, and a reserved key is never added", () => {
  const cluster = etcdCluster({ service: { labels: { a: "own" } }, podMetadata: { labels: { a: "own" } } });
  const inherited = labeled({ a: "1", b: "2", [LABELS.backup]: "b" });
  const service = withInheritedMetadata(clientService(cluster), inherited);
  const { template } = withInheritedMetadata(statefulSet(cluster, PLATFORM, { replicas: 1 }), inherited).spec;
  for (const { labels } of [service.metadata, template.metadata])
    expect([labels.a, labels.b, labels[LABELS.backup]]).toEqual(["own", "2", undefined]);
  expect(inheritedPatch(template.metadata, undefined, cluster.spec.podMetadata).labels).toEqual({ b: null });
});

test("a StatefulSet keeps its immutable claim template when the entries change or are removed", () => {
  const set = statefulSet(etcdCluster(), PLATFORM, { replicas: 3 });
  const live = withInheritedMetadata(set, labeled({ a: "1" }));
  expect(live.spec.volumeClaimTemplates[0].metadata.labels.a).toBe("1");
  for (const next of [labeled({ a: "2", b: "3" }), undefined])
    expect(withInheritedMetadata(set, next, live).spec.volumeClaimTemplates).toEqual(live.spec.volumeClaimTemplates);
});

test("a deleted label is restored, but a value that a webhook has changed is left until the spec changes", () => {
  const inherited = labeled({ a: "1" });
  const live = metadataWith(inherited);
  expect(inheritedPatch({ ...live, labels: {} }, inherited).labels).toEqual({ a: "1" });
  expect(inheritedPatch({ ...live, labels: { a: "other" } }, inherited)).toBeUndefined();
  expect(inheritedPatch({ ...live, labels: { a: "other" } }, labeled({ a: "2" })).labels).toEqual({ a: "2" });
});

test.each(["{", "null", '{"labels":7}', `{"labels":["${LABELS.cluster}"],"annotations":[]}`])(
  "the edited record %s removes no label",
  (record) => {
    const live = { labels: { [LABELS.cluster]: "x" }, annotations: { [RECORD]: record } };
    expect(inheritedPatch(live, undefined)).toEqual({ labels: {}, annotations: { [RECORD]: null } });
  },
);

test("the store's entries apply until the cluster has its own", () => {
  const store = etcdBackupStore({ ...BUCKET, jobs: { inheritedMetadata: { labels: { a: "store" } } } });
  const live = metadataWith(inheritedFrom({}, store));
  expect([live.labels, inheritedPatch(live, undefined)]).toEqual([{ a: "store" }, undefined]);
  const inherited = inheritedFrom({ inheritedMetadata: { labels: { b: "cluster" } } }, store);
  expect(inheritedPatch(live, inherited).labels).toEqual({ a: null, b: "cluster" });
});
