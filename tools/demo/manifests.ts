import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";

/** The folder of the chart's examples, relative to the folder in which the demo runs its commands. */
export const EXAMPLES = "charts/kvorum/examples";

/** Returns the text of one of the chart's examples. */
export function readChartExample(name: string): string {
  return readFileSync(join(repositoryRoot, EXAMPLES, name), "utf8");
}

/** The chart's example cluster in fewer lines, with authentication and an audit rule for the demo's keys. */
export const CLUSTER = `apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata: { name: example }
spec:
  replicas: 3
  storage: { size: 1Gi }
  auth: { enabled: true }
  audit: { rules: [{ prefix: demo/, operations: [Write] }] }
`;

/** The user who writes and deletes the keys. The audit log shows the name in the user's certificate. */
export const USER_NAME = "alice";

export const USER = `apiVersion: kvorum.io/v1alpha1
kind: EtcdUser
metadata: { name: ${USER_NAME} }
spec:
  clusterRef: { name: example }
  permissions: [{ access: ReadWrite, prefix: demo/ }]
`;

/** The backup that the chart's example restore.yaml names, in the store of backup-store-volume.yaml. */
export const BACKUP = `apiVersion: kvorum.io/v1alpha1
kind: EtcdBackup
metadata: { name: before-upgrade }
spec: { clusterRef: { name: example }, storeRef: { name: volume } }
`;
