import { registerBugMetrics } from "../../api/services/telemetry/bug-metrics.ts";
import { registerNodeMetrics } from "../../api/services/telemetry/node-metrics.ts";
import type { Config } from "../config/config.ts";
import { registerKernelMetrics } from "../../observability/metrics/kernel-metrics.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import type { Node } from "../../member/assembly/node.ts";
import { PprofEndpoints } from "../../observability/profiles/pprof-endpoints.ts";
import { prometheusMetrics, type ScrapableMetrics } from "../../observability/metrics/prometheus-metrics.ts";
import { observeThreads } from "../../observability/metrics/thread-metrics.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { PeerSecurity } from "../../consensus/transport/dial-schemes.ts";
import { createServiceAuth } from "./create-service-auth.ts";
import { createTracer } from "./create-tracer.ts";
import type { FailureHandling } from "./fatal.ts";
import type { ClientHttp } from "../listeners/client-http.ts";
import { ClientPort, maxMessageBytes } from "../listeners/client-port.ts";
import { PeerServer } from "../listeners/peer-server.ts";
import type { PeerTlsSettings } from "../listeners/peer-tls.ts";
import { setUpTls } from "../listeners/tls.ts";
import { recordActivity } from "./member-activity.ts";
import { nodeIdentity } from "./node-identity.ts";
import { callObservers, nodeMethods, type MethodDependencies } from "./node-services.ts";
import { MemberPolicy } from "../policy-file/member-policy.ts";
import { resolveDataFolder } from "./start-member.ts";
import { DataVerifier } from "../../member/verification/data-verifier.ts";
import { loadWorkers } from "../../lib/threads/start-worker.ts";
import { requireThreads } from "../../lib/system/thread-limit.ts";

/**
 * The components that a member's process has before its node starts. Both `etcd` and `kvorum member` go through the same
 * steps: `openMemberProcess`, `startMember`, `prepareNode`, `serveClients` and `stopMember`.
 */
export interface MemberProcess extends FailureHandling, MethodDependencies {
  readonly config: Config;
  readonly logger: Logger;
  readonly metrics: ScrapableMetrics;
  readonly clientPort: ClientPort;
  readonly peerServer: PeerServer;
  readonly peerTls: PeerTlsSettings;
  readonly verifier: DataVerifier;
  readonly pprof: PprofEndpoints | undefined;
}

/**
 * Loads the files that the flags name, and binds the ports. It does not open the data, so that a wrong flag or a port in
 * use leaves no half-initialized data directory behind.
 */
export async function openMemberProcess(
  config: Config,
  logger: Logger,
  { onFatal, guard }: FailureHandling,
  peerSecurity?: PeerSecurity,
): Promise<MemberProcess> {
  requireThreads(config.ioThreads);
  loadWorkers();
  const metrics = prometheusMetrics();
  registerKernelMetrics(metrics);
  registerBugMetrics(guard, metrics);
  const clientPort = new ClientPort(config, logger, guard);
  const { clientServer, peer } = await setUpTls(config, logger);
  const peerTls = { ...peer, ...(peerSecurity && { security: peerSecurity }) };
  const onOperatorHost = (host: string): void => clientPort.clients.accounts.memory.connections.keepRoomFor(host);
  const peerServer = new PeerServer({ config, tls: peerTls, logger, guard, metrics, onFatal, onOperatorHost });
  const auth = await createServiceAuth(config, logger);
  const tracer = await createTracer(config, logger);
  // As in etcd, the debug level enables the profiles too.
  const pprof = config.enablePprof || config.logLevel === "debug" ? await PprofEndpoints.load() : undefined;
  if (pprof) logger.info("pprof is enabled", { path: "/debug/pprof" });
  const policy = await MemberPolicy.load(config, logger);
  await peerServer.listen();
  await clientPort.listen(clientServer, onFatal);
  clientPort.clients.registerMetrics(metrics);
  observeThreads(metrics, clientPort.ioThreads);
  const verifier = new DataVerifier({ folder: resolveDataFolder(config), clock: nodeClock, logger });
  verifier.registerMetrics(metrics);
  const ports = { clientPort, peerServer, peerTls };
  return { config, logger, onFatal, guard, metrics, ...ports, auth, tracer, pprof, policy, verifier };
}

/** Connects a node that has started to the metrics, profiles and policy, and compares its data if the flags ask for it. */
export async function prepareNode(member: MemberProcess, node: Node): Promise<void> {
  const { config, metrics, pprof, policy, onFatal } = member;
  registerNodeMetrics(node, metrics, nodeIdentity(config));
  const leadsOthers = (): boolean => node.leadership.isLeader && node.machine.membership.members.length > 1;
  if (pprof) pprof.harmfulPauseMs = () => (leadsOthers() ? config.electionTimeoutMs : Infinity);
  await policy?.start(node, metrics, onFatal);
  if (config.featureGates.InitialCorruptCheck) await node.corruptionCheck.runInitialCheck();
}

/** Starts serving the node's methods over gRPC and JSON. While `isHeld`, only the operator may call them. */
export function serveClients(member: MemberProcess, node: Node, http: ClientHttp, isHeld?: () => boolean): void {
  const { config, metrics, clientPort, guard } = member;
  const { clients } = clientPort;
  const { accounts } = clients;
  const recorder = recordActivity(node, metrics);
  const methods = nodeMethods(node, config, member, { recorder, connections: accounts.memory.connections }, isHeld);
  const observers = { ...callObservers(methods, recorder, member), waitSources: node.stats.waits };
  clients.shareWith(node, recorder);
  const maxReceiveBytes = maxMessageBytes(config);
  http.serveGateway(node, methods, { maxReceiveBytes, accounts, guard, clock: nodeClock, ...observers });
  clientPort.start({ methods, http, observers });
}
