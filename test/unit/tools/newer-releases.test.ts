import { expect, test } from "vitest";
import { kubernetesModule, NEWEST_KUBERNETES_MINOR } from "#/tools/kubernetes/binaries.ts";
import { selectEtcdRelease } from "#/tools/programs/etcd-binaries.ts";

test("a Kubernetes that is newer than the pinned ones comes from its first release, and not from conda-forge", () => {
  const minor = `1.${String(Number(NEWEST_KUBERNETES_MINOR.slice(2)) + 1)}`;
  const { require, releaseLayout, conda } = kubernetesModule(minor);
  expect(require).toEqual([`k8s.io/kubernetes@v${minor}.0`]);
  expect(releaseLayout?.("kubelet", "amd64").url).toContain(`/v${minor}.0/`);
  expect(conda).toBeUndefined();
});

test.each(["1.28", "1.38.0", "latest", ""])("KVORUM_KUBERNETES=%s is refused", (minor) => {
  expect(() => kubernetesModule(minor)).toThrow("takes a minor version, 1.29 or newer");
});

test.each([
  ["", "v3.6.16"],
  ["3.7.5", "v3.6.16"],
  ["3.7.5,3.6.18", "v3.6.18"],
])("with KVORUM_ETCD=%s, the release of etcd 3.6 is %s", (setting, release) => {
  expect(selectEtcdRelease("v3.6.16", setting)).toBe(release);
});

test.each(["3.6", "v3.6.18", "3.8.0"])("KVORUM_ETCD=%s is refused", (setting) => {
  expect(() => selectEtcdRelease("v3.6.16", setting)).toThrow("such as 3.6.18,3.7.5");
});
