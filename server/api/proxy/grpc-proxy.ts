import { create } from "@bufbuild/protobuf";
import { messageOf } from "../../lib/base/message-of.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";
import { Cluster, Lease, RangeRequestSchema, Watch, type WatchResponse } from "../../lib/proto/gen/rpc_pb.js";
import { encodeWatchResponse } from "../../lib/proto/watch-codec.ts";
import { bindService, type BoundMethod } from "../../lib/rpc/service.ts";
import { pause } from "../../lib/timers/pause.ts";
import { clusterProxy } from "./services/cluster-proxy.ts";
import { forwardedServices } from "./services/forwarded-services.ts";
import { KeyNamespace } from "./keys/key-namespace.ts";
import { bindKvProxy, kvProxy } from "./services/kv-proxy.ts";
import { LeaderWatch } from "./upstream/leader-watch.ts";
import { leaseProxy } from "./services/lease-proxy.ts";
import { leasingKv, type LeasingKv } from "./leasing/leasing-kv.ts";
import { ACCESS_CHECK_MS } from "./leasing/leasing-session.ts";
import { MAX_AGE_MS } from "./services/range-cache.ts";
import { registerProxyMetrics } from "./monitoring/proxy-metrics.ts";
import { ProxyRegistry, type RegisteredProxy } from "./services/proxy-registry.ts";
import { RevisionOrder } from "./upstream/revision-order.ts";
import { sessionLeases, type SessionLeases } from "./upstream/session-leases.ts";
import { NO_ORIGIN, type Upstream } from "./upstream/upstream.ts";
import { relayingKv, upstreamKv, type UpstreamKv } from "./upstream/upstream-kv.ts";
import { upstreamWatches } from "./upstream/upstream-watch.ts";
import { watchProxy } from "./watch/watch-proxy.ts";
import { WatchRanges } from "./watch/watch-ranges.ts";

/** The configuration and dependencies of a gRPC proxy. */
export interface GrpcProxyOptions {
  readonly upstream: Upstream;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** The prefix for all keys. Empty means no namespace. */
  readonly namespace: string;
  /** Whether a read must never return a lower revision than an earlier read did. */
  readonly enforcesRevisionOrder: boolean;
  /**
   * The prefix of the leasing keys. Empty disables leasing. With leasing, a proxy takes ownership of the keys that it
   * reads and serves them from its cache. A leasing key records which proxy owns a key.
   */
  readonly leasingPrefix: string;
  /** The name and address that this proxy advertises. If it is undefined, clients see the cluster's members. */
  readonly self: RegisteredProxy | undefined;
  /** The group of proxies that this proxy registers in. */
  readonly group: { readonly prefix: string; readonly ttlSeconds: number } | undefined;
}

/** The delay between attempts to read the initial revision, which later responses must not fall below. */
const ORDER_RETRY_MS = 1000;

/** A running gRPC proxy. */
export interface GrpcProxy {
  readonly methods: readonly BoundMethod[];
  /** Releases the keys that the proxy owns in the cluster. */
  close(): Promise<void>;
}

/**
 * Creates all services of a proxy. With `enforcesRevisionOrder`, it first waits until it has read the cluster's current
 * revision.
 */
export async function grpcProxy(options: GrpcProxyOptions): Promise<GrpcProxy> {
  const { upstream, logger, metrics, self, group } = options;
  const namespace =
    options.namespace === "" ? undefined : new KeyNamespace(new TextEncoder().encode(options.namespace));
  const order = options.enforcesRevisionOrder ? new RevisionOrder(() => upstream.endpoints.length) : undefined;
  const kv = upstreamKv(upstream, namespace, order);
  if (order) await readInitialRevision(kv, logger);
  const openWatch = upstreamWatches(upstream, namespace);
  const ranges = new WatchRanges(openWatch);
  const leader = new LeaderWatch(upstream);
  const leases = sessionLeases(upstream);
  const leasing = createLeasing(options, kv, leases, namespace);
  const clientKv = leasing?.kv ?? kv;
  const registry = self && group && new ProxyRegistry({ leases, kv: clientKv, openWatch, logger, self, ...group });
  // The cache can get its responses from the leasing layer, so the two share one limit.
  const maxAgeMs = leasing ? MAX_AGE_MS - ACCESS_CHECK_MS : MAX_AGE_MS;
  const { service, counts } = kvProxy(namespace || order || leasing ? clientKv : relayingKv(upstream), maxAgeMs);
  registerProxyMetrics(metrics, counts, ranges);
  const methods = [
    ...bindKvProxy(service),
    ...bindService(Watch, watchProxy({ ranges, kv, leader, logger }), {
      "/etcdserverpb.Watch/Watch": { encode: (response) => encodeWatchResponse(response as WatchResponse) },
    }),
    ...bindService(Lease, leaseProxy({ upstream, namespace, leader })),
    ...bindService(Cluster, clusterProxy({ upstream, self, proxies: () => registry?.proxies ?? [] })),
    ...forwardedServices(upstream),
  ];
  return { methods, close: async () => leasing?.close() };
}

/** Creates the leasing layer on top of the namespace, as etcd does, so the leasing prefix lies inside the namespace. */
function createLeasing(
  { upstream, logger, leasingPrefix: prefix }: GrpcProxyOptions,
  kv: UpstreamKv,
  leases: SessionLeases,
  namespace: KeyNamespace | undefined,
): LeasingKv | undefined {
  if (prefix === "") return undefined;
  const openWatch = upstreamWatches(upstream, namespace, "a leader");
  return leasingKv({ kv, openWatch, leases, prefix, logger });
}

async function readInitialRevision(kv: UpstreamKv, logger: Logger): Promise<void> {
  logger.info("waiting for linearized read from cluster to recover ordering");
  const request = create(RangeRequestSchema, { key: new TextEncoder().encode("_"), keysOnly: true });
  for (;;) {
    try {
      await kv.range(request, NO_ORIGIN);
      return;
    } catch (error) {
      const reason = messageOf(error);
      logger.warn("ordering recovery failed, retrying in 1s", { error: reason });
    }
    await pause(ORDER_RETRY_MS);
  }
}
