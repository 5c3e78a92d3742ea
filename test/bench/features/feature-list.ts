import { backupLoad, restoreJobLoad } from "./backup-loads.ts";
import { driverLoad } from "./driver-load.ts";
import { hashLoad, restoreLoad, statusLoad } from "./etcdutl-loads.ts";
import type { BySize, Feature } from "./feature.ts";
import * as node from "./node-client-loads.ts";
import * as plugin from "./plugin-loads.ts";

type Details = Omit<Feature, "name" | "open" | "operations" | "clients">;

/** The clients of a load of small requests, of a load of lists, and of a request that occupies the member by itself. */
const [MANY, FEW, ONE] = [32, 4, 1];

const LISTED = { input: [10, 500, "keys"] } as const;
const VALUE = { input: [10_000, 1_000_000, "bytes"] } as const;
const WATCHERS = { input: [5, 50, "connections"] } as const;
const BATCH = { input: [10, 100, "keys"] } as const;
const HISTORY = { needsHistory: true } as const;
const TOOL = { ...HISTORY, targets: { millis: 1.3, cpuMillis: 1.25 } } as const;
const BULK = { ...HISTORY, targets: { cpuMillis: 0.8 } } as const;
const UNCACHED = { isUncached: true, targets: { cpuMillis: 0.6 } } as const;
const ALONE = { hasNoPeer: true } as const;
const TLS = { hasTls: true } as const;
const RECONNECTING = { ...TLS, input: [1, 10, "keys"], targets: { cpuMillis: 1 } } as const;

/** These leave the store as the fill wrote it. */
const READS = [
  extra("saturating lists", driverLoad("list"), MANY, [2000, 300], {
    ...LISTED,
    reportsMemory: true,
    targets: { anonymousMib: 1.3 },
  }),
  core("get", driverLoad("get"), MANY, [5000, 8000]),
  core("list", driverLoad("list"), FEW, [1500, 200], LISTED),
  core("transaction of gets", driverLoad("get-txn"), FEW, [1000, 300], BATCH),
  core("list of all keys", driverLoad("list-all"), ONE, [50, 2]),
  core("list of all keys without values", driverLoad("list-keys"), ONE, [80, 3], { targets: { cpuMillis: 0.5 } }),
  core("first ten by value", driverLoad("first-by-value"), ONE, [60, 2]),
  core("newest ten", driverLoad("newest"), ONE, [100, 2]),
  core("filter by revision", driverLoad("filter"), ONE, [100, 2]),
  core("count of all keys", driverLoad("count-all"), FEW, [1500, 60]),
  core("count of a range", driverLoad("count-range"), FEW, [1500, 120]),
  core("comparison of a range", driverLoad("compare-range"), FEW, [1500, 300], LISTED),
  core("creating and canceling a watch", driverLoad("create-watch"), MANY, [3000, 5000]),
  core("Status", driverLoad("status"), FEW, [2000, 3000]),
  core("member list", driverLoad("members"), FEW, [2000, 3000]),
  core("/metrics", driverLoad("metrics"), ONE, [30, 40]),
  core("/health", driverLoad("health"), ONE, [600, 1000]),
  core("/readyz", driverLoad("readyz"), ONE, [600, 1000]),
  core("JSON get", driverLoad("json-get"), MANY, [1500, 2500]),
  core("JSON list", driverLoad("json-list"), FEW, [600, 60], LISTED),
  core("gRPC proxy get", driverLoad("get", "grpc-proxy"), MANY, [2000, 3000]),
  core("gRPC proxy list", driverLoad("list", "grpc-proxy"), FEW, [600, 100], LISTED),
  core("TCP gateway get", driverLoad("get", "gateway"), MANY, [3000, 5000]),
  core("TCP gateway list", driverLoad("list", "gateway"), FEW, [1000, 150], LISTED),
];

/** These need the same history on every server, so they come before the concurrent writes. */
const ON_HISTORY = [
  core("list at an old revision", driverLoad("list-old"), ONE, [50, 2], HISTORY),
  core("watch that replays history", driverLoad("replay"), ONE, [2, 1], BULK),
  core("HashKV", driverLoad("hash"), ONE, [30, 2], { ...HISTORY, targets: { cpuMillis: 0.5 } }),
  core("snapshot", driverLoad("snapshot"), ONE, [10, 1], BULK),
  core("etcdutl snapshot status", statusLoad, ONE, [2, 1], TOOL),
  core("etcdutl hashkv", hashLoad, ONE, [2, 1], TOOL),
  core("etcdutl snapshot restore", restoreLoad, ONE, [1, 1], { ...HISTORY, targets: { cpuMillis: 2 } }),
  extra("backup Job", backupLoad, ONE, [1, 1], { ...HISTORY, ...ALONE }),
  extra("restore Job", restoreJobLoad, ONE, [1, 1], { ...HISTORY, ...ALONE }),
  core("physical compaction", driverLoad("compact"), ONE, [1, 1], BULK),
];

const WRITES = [
  core("put", driverLoad("put"), MANY, [3000, 5000]),
  core("put of one hot key", driverLoad("put-hot"), MANY, [2000, 3000]),
  core("put of a long key", driverLoad("put-long-key"), MANY, [2000, 2500], { input: [100, 1000, "bytes"] }),
  extra("transaction of puts", driverLoad("put-txn"), 8, [600, 300], { ...BATCH, targets: { millis: 1 } }),
  core("JSON put", driverLoad("json-put"), MANY, [1200, 2000]),
  core("gRPC proxy put", driverLoad("put", "grpc-proxy"), MANY, [1500, 2500]),
  core("TCP gateway put", driverLoad("put", "gateway"), MANY, [2000, 3000]),
  core("events", driverLoad("events"), ONE, [200, 100], WATCHERS),
  core("JSON events", driverLoad("json-events"), ONE, [150, 80], WATCHERS),
  core("gRPC proxy events", driverLoad("events", "grpc-proxy"), ONE, [150, 80], WATCHERS),
  core("TCP gateway events", driverLoad("events", "gateway"), ONE, [150, 60], WATCHERS),
  core("lease list", driverLoad("list-leases"), FEW, [1500, 150], { input: [10, 2000, "leases"] }),
  core("lease grant", driverLoad("grant"), MANY, [2000, 3000]),
  core("lease grant, put and revoke", driverLoad("lease-cycle"), MANY, [400, 500]),
  core("contended mutex", driverLoad("mutex"), 8, [80, 120]),
  core("STM", driverLoad("stm"), 8, [150, 400], { input: [10, 500, "counters"] }),
  core("get of a large value", driverLoad("get-large"), FEW, [1500, 150], VALUE),
  core("put of a large value", driverLoad("put-large"), FEW, [400, 40], VALUE),
  core("JSON put of a large value", driverLoad("json-put-large"), FEW, [200, 16], VALUE),
];

const NODE_CLIENT = [
  extra("Node client get", node.nodeGets, MANY, [800, 800], LISTED),
  extra("Node client list", node.nodeLists, FEW, [300, 40], LISTED),
  extra("Node client put and get", node.nodePuts, MANY, [400, 400], LISTED),
  extra("Node client transaction", node.nodeTransactions, FEW, [150, 40], { input: [5, 50, "keys"] }),
  extra("Node client watch", node.nodeWatches, ONE, [4, 4], LISTED),
  extra("Node client lock", node.nodeLocks, FEW, [30, 30]),
];

const PLUGIN = [
  extra("kubectl kvorum status", plugin.pluginStatus, ONE, [1, 1], ALONE),
  extra("kubectl kvorum top", plugin.pluginTop, ONE, [1, 1], ALONE),
  extra("kubectl kvorum etcdctl", plugin.pluginEtcdctl, ONE, [1, 1], ALONE),
  extra("kubectl kvorum undo", plugin.pluginUndo, ONE, [1, 1], { ...ALONE, input: [10, 2000, "keys"] }),
  extra("kubectl kvorum audit", plugin.pluginAudit, ONE, [1, 1], { ...ALONE, input: [10, 10_000, "lines"] }),
  extra("kubectl kvorum report", plugin.pluginReport, ONE, [1, 1], ALONE),
  extra("kubectl kvorum backup --no-wait", plugin.pluginBackup, ONE, [1, 1], ALONE),
];

/** Authentication is on only for these. */
const AUTHENTICATED = [
  core("authenticated get", driverLoad("get", "authenticated"), MANY, [3000, 4000]),
  core("authenticated put", driverLoad("put", "authenticated"), MANY, [2000, 3000]),
  core("login", driverLoad("login", "authenticated"), ONE, [2, 3]),
  core("adding a role", driverLoad("add-role", "authenticated"), FEW, [100, 100]),
];

/** These come last, because the other features need every key. */
const DELETES = [
  core("delete of a range with its values", driverLoad("delete-range"), ONE, [60, 30], LISTED),
  core("delete of all keys", driverLoad("delete-all"), ONE, [1, 1]),
];

/** These have members of their own. */
const WITHOUT_CACHE = [
  extra("uncached list", driverLoad("list"), FEW, [1500, 400], { ...UNCACHED, ...LISTED }),
  extra("uncached list of all keys", driverLoad("list-all"), ONE, [50, 2], UNCACHED),
  extra("uncached list at an old revision", driverLoad("list-old"), ONE, [50, 2], { ...UNCACHED, ...HISTORY }),
];

/** These have a member of their own. */
const UNDER_TLS = [
  extra("TLS list", driverLoad("list"), FEW, [1500, 200], { ...TLS, ...LISTED }),
  extra("TLS put of a large value", driverLoad("put-large"), FEW, [400, 30], { ...TLS, ...VALUE }),
  extra("TLS reconnection", driverLoad("reconnect"), FEW, [120, 120], RECONNECTING),
  extra("TLS reconnection with a session", driverLoad("reconnect-resumed"), FEW, [120, 120], RECONNECTING),
];

/** All features, in the order in which they run. */
export const FEATURES: readonly Feature[] = [
  READS,
  ON_HISTORY,
  WRITES,
  NODE_CLIENT,
  PLUGIN,
  AUTHENTICATED,
  DELETES,
  WITHOUT_CACHE,
  UNDER_TLS,
].flat();

function core(name: string, open: Feature["open"], clients: number, operations: BySize, details?: Details): Feature {
  return { ...extra(name, open, clients, operations, details), isCore: true };
}

function extra(name: string, open: Feature["open"], clients: number, operations: BySize, details?: Details): Feature {
  return { name, open, clients, operations, ...details };
}
