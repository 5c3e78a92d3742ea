import { loadProgram, nodeName } from "#/tools/kubernetes/cluster.ts";
import { NEWER_ETCD } from "#/tools/programs/etcd-binaries.ts";
import { goBinary } from "#/tools/programs/go-binaries.ts";
import type { TestCase } from "./test-case.ts";

/**
 * Builds a program with etcd's Go client, and creates its pod with the connection Secret of the cluster `x`. The pod
 * runs on the first node, which never fails.
 */
export async function startGoClient(
  test: TestCase,
  name: string,
  sources: readonly string[],
  args: readonly string[] = [],
): Promise<void> {
  const builds = [{ name, path: "." }];
  goBinary([{ name, require: [`go.etcd.io/etcd/client/v3@${NEWER_ETCD}`], sources, builds }], name);
  const container = {
    name,
    image: await loadProgram(name),
    args,
    imagePullPolicy: "Never",
    volumeMounts: [{ name: "connection", mountPath: "/etc/etcd" }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  };
  const spec = {
    nodeName,
    restartPolicy: "Never",
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } },
    containers: [container],
    volumes: [{ name: "connection", secret: { secretName: "x-connection" } }],
  };
  await test.apply({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec });
}
