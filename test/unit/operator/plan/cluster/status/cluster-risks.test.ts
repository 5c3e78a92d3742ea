import { expect, test } from "vitest";
import { clusterRisks } from "#/operator/plan/cluster/status/cluster-risks.ts";
import { effectiveSettings } from "#/operator/types/cluster/effective-settings.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const SCHEDULE = { retention: {}, archive: {}, rehearsal: {}, store: { s3: {}, encryption: {} } };
const RESOURCES = { requests: { cpu: "1", memory: "1Gi" }, limits: { memory: "1Gi" } };
const STORED = { clusterID: "c1" };
const spread = (more) => ({ topologySpread: [{ topologyKey: "zone", whenUnsatisfiable: "DoNotSchedule", ...more }] });

function reasonsOf({ spec = {}, status = {}, ...setup }) {
  const cluster = { ...etcdCluster({ replicas: 3, ...spec }), status };
  const fit = { isAuthEnabled: true, resources: [RESOURCES], volumeNodes: [], schedules: [SCHEDULE] };
  const { settings } = effectiveSettings(cluster);
  return clusterRisks({ ...fit, spec: cluster.spec, settings, ...setup }).map(({ reason }) => reason);
}

test.each([
  [{}, []],
  [{ schedules: [] }, ["NoBackupSchedule"]],
  [
    { schedules: [{ store: { persistentVolumeClaim: {} } }] },
    ["BackupsOnVolume", "BackupsUnencrypted", "NoArchive", "NoRehearsal", "NoRetention"],
  ],
  [{ schedules: [SCHEDULE, { retention: {}, store: { persistentVolumeClaim: {}, encryption: {} } }] }, []],
  [{ spec: { replicas: 1 } }, ["FewMembers"]],
  [{ spec: { replicas: 0 } }, []],
  [{ isAuthEnabled: false }, ["NoAuthentication"]],
  [{ isAuthEnabled: false, spec: { auth: { enabled: false } } }, []],
  [{ spec: { tls: { mode: "Optional" } } }, ["NoTls"]],
  [{ status: STORED }, ["NoTls", "NoNetworkPolicy", "NoCompaction", "NoDefragmentation", "SurvivorsUnprotected"]],
  [
    {
      status: STORED,
      spec: {
        tls: { mode: "Disabled" },
        access: { networkPolicy: "None" },
        server: { autoCompaction: { retention: "0s" } },
        maintenance: { defragment: "Disabled" },
        disruption: { protectSurvivors: false },
      },
    },
    [],
  ],
  [{ spec: { service: { type: "NodePort" } } }, ["OpenPorts"]],
  [{ spec: { service: { type: "NodePort" }, access: { clients: [] } } }, []],
  [{ spec: { partner: { name: "y", namespace: "ns" } } }, ["OpenPorts"]],
  [{ volumeNodes: [{}] }, ["LocalVolumes"]],
  [{ volumeNodes: [{ hasKarpenter: true }], spec: { autoReplace: { nodeGoneFor: "10m" } } }, ["NodeConsolidation"]],
  [
    {
      volumeNodes: [{ hasKarpenter: true }],
      spec: { podMetadata: { annotations: { "karpenter.sh/do-not-disrupt": "true" } } },
    },
    ["LocalVolumes"],
  ],
  [{ spec: { scheduling: spread({}) } }, ["StrictSpread"]],
  [{ spec: { scheduling: spread({ nodeTaintsPolicy: "Honor" }) } }, []],
  [{ resources: [{}] }, ["NoRequests", "NoMemoryLimit"]],
  [{ resources: [{ ...RESOURCES, limits: { cpu: "1", memory: "1Gi" } }] }, ["CpuLimit"]],
  [{ resources: [{ ...RESOURCES, requests: { cpu: "4000m", memory: "1Gi" } }] }, ["UnusedCores"]],
])("the setup %j has the risks %j", (setup, reasons) => {
  expect(reasonsOf(setup)).toEqual(reasons);
});
