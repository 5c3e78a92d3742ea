import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { MEMBER_CONTAINER, memberSelector } from "#/operator/types/names.ts";
import { shellQuote } from "#/server/cli/io/shell-quote.ts";
import { KUBERNETES_MINOR, kubernetesBinaryForVersion } from "#/tools/kubernetes/binaries.ts";
import { etcd37 } from "#/tools/programs/etcd-binaries.ts";
import { NAMESPACE, StoredObjects } from "#/test/simulation/operator/controllers/stored-objects.ts";
import { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { etcdBackupStore, etcdCluster, PLAIN, VOLUME } from "#/test/support/operator/operator-objects.ts";
import type { Testbed } from "./testbed.ts";

export const CLUSTER = "x";
const POD = `${CLUSTER}-0`;

/** A fake API server with one EtcdCluster, whose only pod is the testbed's member. */
export interface PluginSite {
  /** The variables with which the plugin finds it. */
  readonly environment: readonly string[];
  readonly objects: StoredObjects;
  /** Replaces the pod's log with one audit line for each key. */
  readonly logPuts: (keys: readonly string[]) => void;
}

export async function pluginSite(testbed: Testbed): Promise<PluginSite> {
  const kube = new FakeKube();
  await kube.start();
  testbed.cleanUp.defer(() => kube.down());
  const objects = new StoredObjects(kube.store);
  createCluster(objects);
  const time = new Date().toISOString();
  let log = "";
  kube.fail(({ subresource, query }) =>
    subresource === "log"
      ? { kind: "status", code: 200, body: query.has("timestamps") ? `${time} {` : log }
      : undefined,
  );
  const line = (key: string, index: number): string => {
    const call = { time, member: POD, user: "shop", address: "10.0.0.1:5", method: "Put", result: "OK" };
    return `${JSON.stringify({ kind: "audit", ...call, revision: index + 2, changed: 1, keys: [{ action: "put", key }] })}\n`;
  };
  return {
    environment: writeTools(testbed, kube.url),
    objects,
    logPuts: (keys) => void (log = keys.map(line).join("")),
  };
}

function createCluster(objects: StoredObjects): void {
  const ready = { type: "Ready", status: "True", reason: "ClusterAvailable", message: "" };
  const audit = { rules: [{ operations: ["Write" as const] }] };
  objects.create("stores", etcdBackupStore(VOLUME));
  objects.create("clusters", etcdCluster({ ...PLAIN, replicas: 1, audit }, CLUSTER));
  const members = [{ name: POD, role: "Leader", phase: "Running", healthy: true }];
  objects.setStatus("clusters", CLUSTER, {
    ...PLAIN,
    observedGeneration: 1,
    leader: POD,
    members,
    conditions: [ready],
  });
  objects.create("pods", { apiVersion: "v1", kind: "Pod", metadata: { name: POD, labels: memberSelector(CLUSTER) } });
  const containerStatuses = [{ name: MEMBER_CONTAINER, restartCount: 0, state: { running: {} } }];
  objects.setStatus("pods", POD, { phase: "Running", conditions: [ready], containerStatuses });
}

/** Writes a kubeconfig, and a kubectl that is the real one except for `port-forward`, which needs a kubelet. */
function writeTools({ folder, member }: Testbed, server: string): readonly string[] {
  const [tools, kubeconfig] = [join(folder, "tools"), join(folder, "kubeconfig")];
  const clusters = [{ name: "fake", cluster: { server } }];
  const contexts = [{ name: "fake", context: { cluster: "fake", namespace: NAMESPACE } }];
  writeFileSync(kubeconfig, JSON.stringify({ clusters, contexts, "current-context": "fake" }));
  const script = `#!/bin/sh
case " $* " in *" port-forward "*) echo "Forwarding from ${new URL(member.clientUrl).host}"; exec sleep 600 ;; esac
exec ${shellQuote(kubernetesBinaryForVersion(KUBERNETES_MINOR, "kubectl"))} "$@"
`;
  mkdirSync(tools);
  writeFileSync(join(tools, "kubectl"), script, { mode: 0o755 });
  symlinkSync(etcd37("etcdctl"), join(tools, "etcdctl"));
  return [`KUBECONFIG=${kubeconfig}`, `PATH=${tools}${delimiter}${process.env["PATH"] ?? ""}`];
}
