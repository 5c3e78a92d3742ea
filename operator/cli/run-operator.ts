import { randomUUID } from "node:crypto";
import { isatty } from "node:tty";
import { standardErrorLogger } from "../../server/cli/io/standard-log.ts";
import type { Config } from "../config/config.ts";
import { OPERATOR_VERSION } from "../config/version.ts";
import { systemClock } from "../kube/clock.ts";
import type { Connection } from "../kube/connection.ts";
import { EventRecorder } from "../kube/event-recorder.ts";
import { KubeClient } from "../kube/kube-client.ts";
import { LeaderElector } from "../kube/leader-elector.ts";
import { ClusterMetrics } from "../observability/cluster-metrics.ts";
import { HealthServer } from "../observability/health-server.ts";
import { operatorLogger, type Logger } from "../observability/logger.ts";
import { OperatorMetrics } from "../observability/operator-metrics.ts";
import { Registry } from "../observability/registry.ts";
import { LEASE_NAME } from "../types/names.ts";
import type { OperatorComponents, RunningControllers } from "./operator-components.ts";
import { startControllers } from "./start-controllers.ts";

const USER_AGENT = `kvorum-operator/${OPERATOR_VERSION} (${process.platform}/${process.arch})`;

/** The options for starting an operator. */
export interface OperatorStartOptions {
  readonly config: Config;
  readonly connection: Connection;
  readonly namespace: string;
  readonly identity: string;
}

/** Runs the operator until it receives a stop signal. If it loses leadership, the process exits immediately. */
export async function runOperator(options: OperatorStartOptions): Promise<void> {
  const { config, connection, namespace, identity } = options;
  const stopSignal = nextStopSignal();
  const logger = createLogger(config);
  exitOnUnhandledErrors(logger);
  const registry = new Registry();
  registry.addProcessMetrics();
  const metrics = new OperatorMetrics(registry);
  const leadershipAcquired = Promise.withResolvers<void>();
  const elector = config.leaderElect
    ? createLeaderElector(options, metrics, logger, leadershipAcquired.resolve)
    : undefined;
  const components = createComponents(options, logger, registry, metrics, () => elector?.isLeader() ?? true);
  let controllers: RunningControllers | undefined;
  const health = new HealthServer({
    metricsAddress: config.metricsAddr,
    healthAddress: config.healthAddr,
    registry,
    livenessChecks: [{ name: "ping", check: () => undefined }],
    // An operator that is waiting for leadership counts as ready, because it can take over.
    readinessChecks: [{ name: "controllers", check: () => controllers?.notReadyReason() }],
  });
  const listening = (await health.start()).map(({ address, port }) => `${address}:${String(port)}`);
  const logFields = { version: OPERATOR_VERSION, server: connection.server, namespace, identity, listening };
  logger.info("starting kvorum-operator", logFields);
  if (elector) elector.start();
  else leadershipAcquired.resolve();
  const hasBecomeLeader = await Promise.race([
    leadershipAcquired.promise.then(() => true),
    stopSignal.then(() => false),
  ]);
  if (hasBecomeLeader) controllers = await startControllers(components);
  logger.info("stopping kvorum-operator", { signal: await stopSignal });
  await controllers?.stop(config.shutdownGrace);
  await components.events.flush();
  // Release the Lease last, after all work has stopped, because another operator takes over immediately.
  await elector?.stop();
  process.exit(0);
}

function createComponents(
  { config, connection, namespace, identity }: OperatorStartOptions,
  logger: Logger,
  registry: Registry,
  metrics: OperatorMetrics,
  isLeader: () => boolean,
): OperatorComponents {
  const client = createKubeClient(connection, metrics, isLeader);
  const events = new EventRecorder({
    client,
    clock: systemClock,
    instance: identity,
    onDropped: ({ reason, regarding }, why) =>
      logger.debug("dropped an event", { event: reason, object: regarding.metadata.name, why }),
  });
  const clusterMetrics = new ClusterMetrics(registry);
  const dependencies = { clock: systemClock, random: Math.random, isLeader };
  return { config, namespace, client, events, logger, metrics, clusterMetrics, ...dependencies };
}

function createKubeClient(connection: Connection, metrics: OperatorMetrics, mayWrite: () => boolean): KubeClient {
  return new KubeClient({
    connection,
    clock: systemClock,
    random: Math.random,
    userAgent: USER_AGENT,
    observe: (call) => metrics.recordApiCall(call),
    mayWrite,
  });
}

function createLeaderElector(
  { config, connection, namespace, identity }: OperatorStartOptions,
  metrics: OperatorMetrics,
  logger: Logger,
  onAcquired: () => void,
): LeaderElector {
  return new LeaderElector({
    client: createKubeClient(connection, metrics, () => true),
    clock: systemClock,
    random: Math.random,
    lease: { namespace: config.leaderElectionNamespace || namespace, name: LEASE_NAME },
    leaseMetadata: { labels: config.ownLabels, annotations: config.ownAnnotations },
    identity: `${identity}_${randomUUID()}`,
    onAcquired: () => {
      metrics.setLeader(true);
      logger.info("acquired the leader lease");
      onAcquired();
    },
    onLost: (reason) => {
      // Work in progress must stop immediately, because another operator may already be acting.
      logger.error("lost the leader lease; exiting", { reason });
      process.exit(1);
    },
    onProblem: (problem, error) => logger.warn(problem, { error }),
  });
}

function createLogger({ logLevel, logFormat }: Config): Logger {
  const autoFormat = isatty(2) ? "text" : "json";
  const format = logFormat === "auto" ? autoFormat : logFormat;
  return standardErrorLogger((destination) => operatorLogger({ level: logLevel, format, destination }));
}

/**
 * Resolves with the first SIGTERM or SIGINT. Each handler runs once, so repeating the signal terminates the process.
 */
function nextStopSignal(): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => resolve(signal));
  });
}

/** Exits the process on an unhandled error, such as a broken invariant. Kubernetes then restarts it. */
function exitOnUnhandledErrors(logger: Logger): void {
  const logAndExit = (error: unknown): void => {
    const stack = error instanceof Error ? error.stack : undefined;
    logger.error("unexpected error; exiting", { error, stack });
    process.exit(1);
  };
  process.on("uncaughtException", logAndExit);
  process.on("unhandledRejection", logAndExit);
}
