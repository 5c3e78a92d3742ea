import { expect, test } from "vitest";
import type { KubeClient, Selection } from "#/operator/kube/kube-client.ts";
import { KubeError, type KubeFault } from "#/operator/kube/kube-error.ts";
import { NODE_CACHE_MAX_AGE_MS, NODE_CACHE_MIN_AGE_MS, NodeReader } from "#/operator/kube/node-reader.ts";
import type { ObjectKey } from "#/operator/kube/object-key.ts";
import { volumeAffinity } from "#/operator/kube/volume-affinity.ts";
import { matchesLabelSelector } from "#/test/support/fake-kube/request-target.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const HOSTNAME = "kubernetes.io/hostname";
const NODES = [{ metadata: { name: "a.internal", labels: { [HOSTNAME]: "a" } } }];

function setUp(faults: { get?: KubeFault; list?: KubeFault } = {}) {
  const calls: string[] = [];
  const respond = <T>(verb: "get" | "list", value: T): Promise<T> => {
    calls.push(verb);
    return faults[verb] ? Promise.reject(new KubeError(faults[verb], "refused")) : Promise.resolve(value);
  };
  const client = {
    find: (_: unknown, { name }: ObjectKey) =>
      respond(
        "get",
        NODES.find(({ metadata }) => metadata.name === name),
      ),
    listFirst: (_: unknown, { labelSelector = "" }: Selection) =>
      respond(
        "list",
        NODES.filter(({ metadata }) => matchesLabelSelector(metadata.labels, labelSelector)),
      ),
  };
  const clock = new ManualClock();
  return { reader: new NodeReader(client as unknown as KubeClient, clock), calls, clock };
}

test("a volume's node is found by its hostname label, and without a search if the pod runs there", async () => {
  const { reader, calls } = setUp();
  const found = { kind: "Found", value: { name: "a.internal" } };
  expect(await reader.nodeOfVolume({ label: HOSTNAME, value: "a" }, "a.internal", 1000)).toMatchObject(found);
  expect(calls).toEqual(["get"]);
  expect(await reader.nodeOfVolume({ label: HOSTNAME, value: "a" }, undefined, 1000)).toMatchObject(found);
  expect(await reader.nodeOfVolume({ label: HOSTNAME, value: "b" }, undefined, 1000)).toEqual({ kind: "Absent" });
});

test("a Node that still lacks the label of its CSI driver is not absent", async () => {
  const reference = { label: "topology.topolvm.io/node", value: "a.internal" };
  expect(await setUp().reader.nodeOfVolume(reference, undefined, 1000)).toMatchObject({ kind: "Found" });
});

test.each([
  ["get", "Forbidden"],
  ["list", "Forbidden"],
  ["get", "Timeout"],
  ["list", "Timeout"],
] as const)("a node is unknown, and not absent, if %s fails with %s", async (verb, kind) => {
  const { reader } = setUp({ [verb]: { kind } });
  expect(await reader.nodeOfVolume({ label: HOSTNAME, value: "b" }, undefined, 1000)).toEqual({ kind: "Unknown" });
});

test.each([
  ["a result", {}, NODE_CACHE_MAX_AGE_MS],
  ["a missing permission", { get: { kind: "Forbidden" } }, NODE_CACHE_MAX_AGE_MS],
  ["a timeout", { get: { kind: "Timeout" } }, NODE_CACHE_MIN_AGE_MS],
] as const)("%s is reused until it expires", async (_, faults, ageMs) => {
  const { reader, calls, clock } = setUp(faults);
  const counts: number[] = [];
  for (const stepMs of [0, ageMs - 1, 1]) {
    clock.advance(stepMs);
    await reader.node("a.internal", NODE_CACHE_MAX_AGE_MS);
    counts.push(calls.length);
  }
  expect(counts).toEqual([1, 1, 2]);
});

const oneOf = (key: string, ...values: string[]) => [{ key, operator: "In", values }];

test.each([
  ["a hostname", [{ matchExpressions: oneOf(HOSTNAME, "a") }], { node: { label: HOSTNAME, value: "a" } }],
  ["a name", [{ matchFields: oneOf("metadata.name", "a") }], { node: { value: "a" } }],
  ["a zone", [{ matchExpressions: oneOf("topology.ebs.csi.aws.com/zone", "z") }], { zone: "z" }],
  ["two hostnames", [{ matchExpressions: oneOf(HOSTNAME, "a", "b") }], {}],
  ["two terms", [{ matchExpressions: oneOf(HOSTNAME, "a") }, { matchExpressions: oneOf(HOSTNAME, "b") }], {}],
  ["an unknown label", [{ matchExpressions: oneOf("example.com/rack", "a") }], {}],
  ["an excluded hostname", [{ matchExpressions: [{ key: HOSTNAME, operator: "NotIn", values: ["a"] }] }], {}],
  ["no terms", [], {}],
])("an affinity with %s ties a volume only to a single node or zone", (_, nodeSelectorTerms, expected) => {
  expect(volumeAffinity({ spec: { nodeAffinity: { required: { nodeSelectorTerms } } } })).toEqual(expected);
});

test.each([
  "linbit.com/hostname",
  "openebs.io/nodeid",
  "topology.localdisk.csi.acstor.io/node",
  "topology.topolvm.cybozu.com/node",
])("the label %s ties a volume to a node, unless the volume has a replica on another", (label) => {
  const nodeSelectorTerms = ["a", "b"].map((value) => ({ matchExpressions: oneOf(label, value) }));
  const affinities = [nodeSelectorTerms.slice(0, 1), nodeSelectorTerms].map((terms) =>
    volumeAffinity({ spec: { nodeAffinity: { required: { nodeSelectorTerms: terms } } } }),
  );
  expect(affinities).toEqual([{ node: { label, value: "a" } }, {}]);
});
