import { hostname } from "node:os";
import { registerBugMetrics } from "../../api/services/telemetry/bug-metrics.ts";
import { jsonLogger } from "../../observability/logs/json-logger.ts";
import { callMetrics } from "../../observability/metrics/call-metrics.ts";
import { observeEventLoopDelay } from "../../observability/metrics/event-loop-delay.ts";
import { PprofEndpoints } from "../../observability/profiles/pprof-endpoints.ts";
import { prometheusMetrics, type ScrapableMetrics } from "../../observability/metrics/prometheus-metrics.ts";
import { standardErrorLogger } from "../io/standard-log.ts";
import { GrpcServer } from "../../api/grpc/grpc-server.ts";
import { registerKernelMetrics } from "../../observability/metrics/kernel-metrics.ts";
import { notifyReady } from "../../process/lifecycle/notify-ready.ts";
import type { ClientGuard } from "../../lib/ports/client-guard.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { syncEndpoints } from "../../api/proxy/upstream/endpoint-sync.ts";
import { grpcProxy, type GrpcProxy } from "../../api/proxy/grpc-proxy.ts";
import { fetchMemberMetrics } from "../../api/proxy/monitoring/member-metrics.ts";
import { proxyHealth, readHealth } from "../../api/proxy/monitoring/proxy-health.ts";
import { proxyHttp, type ProxyHttpSources } from "../../api/proxy/monitoring/proxy-http.ts";
import { Upstream } from "../../api/proxy/upstream/upstream.ts";
import type { UpstreamTls } from "../../api/proxy/upstream/upstream-channel.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { handleFailures } from "../../process/lifecycle/fatal.ts";
import { discoverSrvEndpoints } from "./gateway-command.ts";
import { validateGrpcProxyFlags } from "./validate-grpc-proxy-flags.ts";
import { GRPC_PROXY } from "./grpc-proxy-options.ts";
import { bindClientPort, bindMetricsPort } from "./grpc-proxy-port.ts";
import { loadUpstreamTls, loadProxyServerTls } from "./grpc-proxy-tls.ts";
import type { FlagValues } from "./proxy-arguments.ts";
import { proxyMain, ProxyStartupError } from "../proxy-main.ts";
import { onShutdownSignal } from "../../process/lifecycle/signals.ts";

/** The default receive limit of grpc-go's servers, which etcd's proxy does not change. */
const MAX_RECEIVE_BYTES = 4 * 1024 * 1024;

/**
 * Runs `etcd grpc-proxy`, which serves the client API in front of a cluster. The proxy reduces the number of watches
 * and reads that reach the cluster.
 */
export async function grpcProxyMain(args: readonly string[]): Promise<void> {
  await proxyMain(GRPC_PROXY, args, start);
}

async function start(flags: FlagValues): Promise<void> {
  const problem = validateGrpcProxyFlags(flags);
  if (problem !== undefined) throw new ProxyStartupError(problem);
  const level = flags.isEnabled("debug") ? "debug" : "info";
  const logger = standardErrorLogger((output) => jsonLogger(output, level, "kvorum/grpc-proxy"));
  const { guard } = handleFailures(logger);
  const pprof = flags.isEnabled("enable-pprof") ? await PprofEndpoints.load() : undefined;
  if (pprof) logger.info("gRPC proxy enabled pprof", { path: "/debug/pprof" });
  const address = flags.text("listen-addr");
  const serverTls = await loadProxyServerTls(flags, logger);
  const port = await bindClientPort(address, serverTls?.server, { logger, guard });
  logger.info("listening for gRPC proxy client requests", { address });
  const tls = loadUpstreamTls(flags, logger);
  const upstream = await createUpstream(flags, tls, logger);
  const metrics = prometheusMetrics();
  registerKernelMetrics(metrics);
  observeEventLoopDelay(metrics);
  registerBugMetrics(guard, metrics);
  const proxy = await createProxy(flags, upstream, { logger, metrics });
  const grpc = createGrpcServer(flags, proxy.methods, { logger, metrics, guard });
  const selfConnection = createSelfConnection(flags, serverTls?.self);
  const http = proxyHttp(httpSources({ upstream, tls, selfConnection, metrics, logger }));
  port.serve({ grpc, http: pprof?.before(http) ?? http });
  const metricsAddress = flags.text("metrics-addr");
  if (metricsAddress !== "") {
    const metricsPort = await bindMetricsPort(metricsAddress, serverTls?.server, { logger, guard });
    logger.info("gRPC proxy listening for metrics", { address: metricsAddress });
    metricsPort.serve({ grpc: undefined, http });
    logger.info("gRPC proxy server metrics URL serving");
  }
  logger.info("started gRPC proxy", { address });
  onShutdownSignal(async () => {
    port.close();
    await proxy.close();
  });
  notifyReady(logger);
}

async function createUpstream(flags: FlagValues, tls: UpstreamTls | undefined, logger: Logger): Promise<Upstream> {
  const discovered = await discoverSrvEndpoints(flags, logger, "cacert");
  const endpoints = discovered.length > 0 ? discovered.map(({ url }) => url) : flags.list("endpoints");
  if (endpoints.length === 0) throw new ProxyStartupError("etcdclient: no available endpoints");
  const upstream = new Upstream(endpoints, {
    tls,
    // As in etcd, a value of zero or less disables the limit.
    maxSendBytes: flags.number("max-send-bytes") > 0 ? flags.number("max-send-bytes") : -1,
    maxReceiveBytes: flags.number("max-recv-bytes") > 0 ? flags.number("max-recv-bytes") : -1,
    keepaliveTimeMs: flags.number("dial-keepalive-time"),
    keepaliveTimeoutMs: flags.number("dial-keepalive-timeout"),
    pingsWithoutCalls: flags.isEnabled("permit-without-stream"),
  });
  const intervalMs = flags.number("endpoints-auto-sync-interval");
  if (intervalMs > 0) void syncEndpoints(upstream, intervalMs, logger);
  return upstream;
}

interface ServerDependencies {
  readonly logger: Logger;
  readonly metrics: ScrapableMetrics;
  readonly guard: ClientGuard;
}

function createProxy(
  flags: FlagValues,
  upstream: Upstream,
  { logger, metrics }: Pick<ServerDependencies, "logger" | "metrics">,
): Promise<GrpcProxy> {
  const advertised = flags.optionalText("advertise-client-url");
  const prefix = flags.optionalText("resolver-prefix");
  return grpcProxy({
    upstream,
    logger,
    metrics,
    namespace: flags.text("namespace"),
    enforcesRevisionOrder: flags.isEnabled("experimental-serializable-ordering"),
    leasingPrefix: flags.text("experimental-leasing-prefix"),
    self: advertised === undefined ? undefined : { name: hostname(), address: advertised },
    group: prefix === undefined ? undefined : { prefix, ttlSeconds: flags.number("resolver-ttl") },
  });
}

function createGrpcServer(
  flags: FlagValues,
  methods: readonly BoundMethod[],
  { logger, metrics, guard }: ServerDependencies,
): GrpcServer {
  const calls = callMetrics(metrics, methods, { isExtensive: false });
  const isLogging = flags.isEnabled("experimental-enable-grpc-logging");
  return new GrpcServer(methods, {
    maxReceiveBytes: MAX_RECEIVE_BYTES,
    maxConcurrentStreams: flags.number("max-concurrent-streams"),
    keepaliveTimeMs: flags.number("grpc-keepalive-interval") || Infinity,
    keepaliveTimeoutMs: flags.number("grpc-keepalive-timeout") || Infinity,
    guard,
    onCallStart: (method) => {
      calls.onStart(method);
    },
    onCallEnd: (method, code, durationMs) => {
      calls.onEnd(method, code, durationMs);
      if (isLogging) logCall(logger, method, code, durationMs);
    },
  });
}

function logCall(logger: Logger, { service, name, kind }: BoundMethod, code: number, durationMs: number): void {
  logger.info(`finished ${kind === "unary" ? "unary" : "streaming"} call with code ${String(code)}`, {
    "grpc.service": service,
    "grpc.method": name,
    "grpc.code": code,
    "grpc.time_ms": durationMs,
  });
}

/** Creates a connection from the proxy to its own advertised URL, to check its health as clients see it. */
function createSelfConnection(flags: FlagValues, tls: UpstreamTls | undefined): Upstream | undefined {
  const advertised = flags.optionalText("advertise-client-url");
  return advertised === undefined ? undefined : new Upstream([advertised], { tls });
}

function httpSources(components: {
  readonly upstream: Upstream;
  readonly tls: UpstreamTls | undefined;
  readonly selfConnection: Upstream | undefined;
  readonly metrics: ScrapableMetrics;
  readonly logger: Logger;
}): ProxyHttpSources {
  const { upstream, tls, selfConnection, metrics, logger } = components;
  return {
    logger,
    health: () => readHealth(upstream),
    proxyHealth: () => proxyHealth(selfConnection),
    memberMetrics: () => {
      const { endpoints } = upstream;
      const endpoint = endpoints[Math.floor(Math.random() * endpoints.length)] ?? "";
      return fetchMemberMetrics(endpoint, tls);
    },
    proxyMetrics: () => metrics.text(),
  };
}
