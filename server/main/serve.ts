import { registerNodeMetrics } from "../api/telemetry/node-metrics.ts";
import { registerBugMetrics } from "../api/telemetry/bug-metrics.ts";
import type { Config } from "../config/config.ts";
import { nodeClock } from "../host/node-clock.ts";
import { nodeDisk } from "../host/disk/node-disk.ts";
import { notifyReady } from "../host/notify-ready.ts";
import { observeEventLoopDelay } from "../observability/event-loop-delay.ts";
import { prometheusMetrics } from "../observability/prometheus-metrics.ts";
import { observeThreads } from "../observability/thread-metrics.ts";
import type { Logger } from "../ports/logger.ts";
import { rejectForeignData } from "../data-dir/safeguards/inspect-data.ts";
import { convertAtStart, needsConversion } from "./conversion/convert-at-start.ts";
import { followClusterVersion } from "./conversion/follow-cluster-version.ts";
import { createServiceAuth } from "./create-service-auth.ts";
import { ClientHttp } from "./listeners/client-http.ts";
import { ClientPort, maxMessageBytes } from "./listeners/client-port.ts";
import { PeerServer } from "./listeners/peer-server.ts";
import { handleFailures } from "./fatal.ts";
import { callObservers, nodeHttpSources, nodeMethods } from "./node-services.ts";
import { nodeIdentity } from "./node-identity.ts";
import { MemberPolicy } from "./policy/member-policy.ts";
import { RemovedError } from "./removed-error.ts";
import { startFields } from "./start-fields.ts";
import { resolveDataFolder, startMember } from "./start-member.ts";
import { setUpTls } from "./listeners/tls.ts";
import { createTracer } from "./create-tracer.ts";
import { onShutdownSignal } from "./signals.ts";
import { stopServing } from "./stop-serving.ts";
import { DataVerifier } from "./verification/data-verifier.ts";

/** Runs a member until the process receives a shutdown signal. */
export async function serve(config: Config, logger: Logger): Promise<void> {
  const { onFatal, guard } = handleFailures(logger);
  logger.info("starting an etcd-compatible server", startFields(config));
  try {
    // This check comes first, because --auto-tls writes its certificates into the data directory.
    const mustConvert = await needsConversion(config);
    if (!mustConvert) await rejectForeignData(nodeDisk, resolveDataFolder(config));
    const metrics = prometheusMetrics();
    registerBugMetrics(guard, metrics);
    const clientPort = new ClientPort(config, logger, guard);
    const { clientServer, peer: peerTls } = await setUpTls(config, logger);
    const peerServer = new PeerServer({ config, tls: peerTls, logger, guard, metrics, onFatal });
    const auth = await createServiceAuth(config, logger);
    const tracer = await createTracer(config, logger);
    const policy = await MemberPolicy.load(config, logger);
    // Bind before touching the disk, so that a port in use does not leave a half-initialized data directory behind.
    await peerServer.listen();
    await clientPort.listen(clientServer, onFatal);
    observeThreads(metrics, clientPort.ioThreads);
    // A conversion comes last, so that a wrong flag or a port in use leaves the directory to etcd.
    if (mustConvert) await convertAtStart(config, logger);
    const onMemberExit = (error: unknown): void => {
      // The last audit line may record this member's own removal.
      if (policy && error instanceof RemovedError) void policy.audit.flush().then(() => onFatal(error), onFatal);
      else onFatal(error);
    };
    const verifier = new DataVerifier({ folder: resolveDataFolder(config), clock: nodeClock, logger });
    verifier.registerMetrics(metrics);
    const onVersion = await followClusterVersion(resolveDataFolder(config), logger);
    const node = await startMember({ config, logger, peerServer, peerTls, verifier, onVersion, onFatal: onMemberExit });
    onShutdownSignal(async (signal) => {
      logger.info("received signal; shutting down", { signal });
      await node.transferLeadershipAway();
      await stopServing(node, clientPort);
      verifier.stop();
      await onVersion(node.machine);
      await node.stop();
      peerServer.stop();
      await policy?.audit.flush();
      await tracer?.close();
    });
    registerNodeMetrics(node, metrics, nodeIdentity(config));
    observeEventLoopDelay(metrics);
    const http = new ClientHttp({ config, logger, clientPort, sources: nodeHttpSources(node, metrics) });
    clientPort.startProbes(http.probes);
    await policy?.start(node, metrics, onFatal);
    if (config.featureGates.InitialCorruptCheck) await node.checkCorruption();
    await node.published;
    const methods = nodeMethods(node, config, { auth, tracer, policy });
    const observers = callObservers(methods, metrics, { config, logger });
    http.serveGateway(node, methods, {
      maxReceiveBytes: maxMessageBytes(config),
      accounts: clientPort.accounts,
      guard,
      clock: nodeClock,
      ...observers,
    });
    clientPort.start({ methods, http, ...observers });
    await notifyReady(logger);
  } catch (error) {
    onFatal(error);
  }
}
