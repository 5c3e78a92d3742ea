import { hexId } from "../../lib/base/ids.ts";
import type { ActivityRecorder } from "../../api/activity/activity-recorder.ts";
import type { ActivitySource } from "../../api/services/admin/activity-service.ts";
import { checkHealth, runCheck } from "../../api/services/admin/health-checks.ts";
import { clientServices, type ServiceAuth } from "../../api/services/services.ts";
import { maskSecrets } from "../config/sources/mask-secrets.ts";
import type { Config } from "../config/config.ts";
import type { HttpSources } from "../../api/gateway/http-handler.ts";
import type { Node } from "../../member/assembly/node.ts";
import { callMetrics } from "../../observability/metrics/call-metrics.ts";
import type { ScrapableMetrics } from "../../observability/metrics/prometheus-metrics.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Tracer } from "../../lib/ports/tracer.ts";
import type { CallRecord } from "../../lib/rpc/call-record.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { maxMessageBytes } from "../listeners/client-port.ts";
import type { MemberPolicy } from "../policy-file/member-policy.ts";
import { slowCallFields } from "./slow-requests.ts";
import { processMemory } from "../../observability/metrics/process-memory.ts";

/** The parts of a member's process that its gRPC methods use. */
export interface MethodDependencies {
  readonly auth: ServiceAuth;
  readonly tracer: Tracer | undefined;
  readonly policy: MemberPolicy | undefined;
}

/** Returns all gRPC methods of a member, with an audit log if there is a policy and with tracing if there is a tracer. */
export function nodeMethods(
  node: Node,
  config: Config,
  { auth, tracer, policy }: MethodDependencies,
  activity: ActivitySource,
  isHeld?: () => boolean,
): readonly BoundMethod[] {
  const limits = {
    maxTxnOps: config.maxTxnOps,
    watchFragmentBytes: maxMessageBytes(config),
    watchProgressIntervalMs: config.watchProgressNotifyIntervalMs,
    stopsOnDefragment: config.featureGates.StopGRPCServiceOnDefrag,
  };
  const features = { policy: policy?.active, auditLog: policy?.audit.log, activity, tracer, isHeld };
  return clientServices(node, limits, auth, features);
}

/**
 * Creates the observers that gRPC and the JSON gateway notify of every call. They update the metrics and the
 * activity, and log slow calls with etcd's message.
 */
export function callObservers(
  methods: readonly BoundMethod[],
  recorder: ActivityRecorder,
  { config, logger, metrics }: { readonly config: Config; readonly logger: Logger; readonly metrics: ScrapableMetrics },
) {
  const calls = callMetrics(metrics, methods, { isExtensive: config.metrics === "extensive" });
  return {
    onCallStart: (method: BoundMethod, clientVersion: string | undefined): void => {
      calls.onStart(method, clientVersion);
    },
    onCallEnd: (method: BoundMethod, code: number, durationMs: number, record: CallRecord): void => {
      calls.onEnd(method, code, durationMs);
      recorder.onCallEnd(record, code);
      if (method.kind === "unary" && durationMs > config.warningUnaryRequestDurationMs)
        logger.warn("request stats", { ...slowCallFields(method, record, durationMs), code });
    },
    onStreamed: (record: CallRecord): void => {
      recorder.onStreamed(record);
    },
    onReceived: (method: BoundMethod, bytes: number): void => {
      calls.onReceived(method, bytes);
    },
    onSent: (method: BoundMethod, bytes: number): void => {
      calls.onSent(method, bytes);
    },
  };
}

/** Returns the data sources for a member's version, health, metrics and debug endpoints. */
export function nodeHttpSources(node: Node, metrics: ScrapableMetrics): HttpSources {
  return {
    version: () => ({
      etcdserver: node.machine.compatibility.version,
      etcdcluster: node.machine.membership.clusterVersion ?? "not_decided",
      storage: node.machine.storageVersion.detected ?? "unknown",
    }),
    health: (options) => checkHealth(node, options),
    check: (name, probe) => runCheck(node, name, probe),
    isStopping: () => node.impairment.isStopAnnounced,
    metrics: () => metrics.text(),
    debugVariables: () => debugVariables(node),
  };
}

/** Returns the variables for /debug/vars: those of Go's expvar and etcd that have an equivalent here. */
function debugVariables(node: Node): Readonly<Record<string, unknown>> {
  const { rss, heapTotal, heapUsed } = processMemory();
  const { leader, term, commitIndex, appliedIndex } = node.raftStatus;
  return {
    cmdline: maskSecrets(process.argv),
    memstats: { Sys: rss, HeapSys: heapTotal, HeapAlloc: heapUsed },
    "raft.status": {
      id: hexId(node.selfId),
      term,
      commit: commitIndex,
      applied: appliedIndex,
      lead: hexId(leader),
      raftState: node.leadership.isLeader ? "StateLeader" : "StateFollower",
    },
  };
}
