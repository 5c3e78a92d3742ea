import { expect, test } from "vitest";
import { quotaBytes, serverArguments } from "#/operator/resources/pod/server-arguments.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { loadConfig } from "#/server/process/config/load-config.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const GiB = 2 ** 30;
const argumentsOf = (spec: EtcdClusterSpecInput): readonly string[] => serverArguments(etcdCluster(spec).spec);

test("an empty spec produces only the timing and quota flags", () => {
  expect(argumentsOf({})).toEqual([
    "--heartbeat-interval=100",
    "--election-timeout=1000",
    `--quota-backend-bytes=${String(5 * GiB)}`,
  ]);
});

test("the spec's settings are translated into server flags", () => {
  const server = {
    heartbeatInterval: "0.25s",
    electionTimeout: "2s500ms",
    quotaBackendBytes: "4Gi",
    snapshotCount: 500,
    ioThreads: 2,
    autoCompaction: { mode: "Revision", retention: "1000" },
    extraArgs: [
      { name: "max-txn-ops", value: "256" },
      { name: "log-level", value: "debug" },
    ],
  } as const;
  expect(argumentsOf({ server })).toEqual([
    "--heartbeat-interval=250",
    "--election-timeout=2500",
    `--quota-backend-bytes=${String(4 * GiB)}`,
    "--snapshot-count=500",
    "--auto-compaction-mode=revision",
    "--auto-compaction-retention=1000",
    "--io-threads=2",
    "--max-txn-ops=256",
    "--log-level=debug",
  ]);
});

test("no I/O threads need no flag, so the pods stay as they are", () => {
  expect(argumentsOf({ server: { ioThreads: 0 } })).toEqual(argumentsOf({}));
});

test.each<[string, EtcdClusterSpecInput, number]>([
  ["half of a small volume", { storage: { size: "1Gi" } }, GiB / 2],
  ["8 GiB for a large volume", { storage: { size: "100Gi" } }, 8 * GiB],
  ["half of a volume whose size is given in bytes", { storage: { size: 1_000_000_001 } }, 500_000_000],
  ["the configured value", { storage: { size: "100Gi" }, server: { quotaBackendBytes: "20Gi" } }, 20 * GiB],
  ["the configured value if that is a number", { server: { quotaBackendBytes: 1_000_000 } }, 1_000_000],
])("the quota is %s", (_, spec, bytes) => {
  expect(quotaBytes(etcdCluster(spec).spec)).toBe(bytes);
});

test("the server accepts the generated flags", () => {
  const server = { snapshotCount: 500, ioThreads: 32, autoCompaction: { retention: "1h30m" } } as const;
  const loaded = loadConfig({ args: [...argumentsOf({ server })], env: {}, readFile: () => "" });
  expect(loaded).toMatchObject({ kind: "run" });
});
