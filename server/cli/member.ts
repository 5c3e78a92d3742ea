import type { Command } from "commander";
import type { Config } from "../process/config/config.ts";
import type { ServerUrl } from "../process/config/values/server-url.ts";
import { PermitKey } from "../security/credentials/permit-key.ts";
import { nameProcess } from "./name-process.ts";
import { nodeClock } from "../lib/system/node-clock.ts";
import { observeEventLoopDelay } from "../observability/metrics/event-loop-delay.ts";
import type { PermitRecipient } from "../member/data-dir/permits/validate-permit.ts";
import type { Logger } from "../lib/ports/logger.ts";
import { ClientHttp } from "../process/listeners/client-http.ts";
import { CommandError } from "./command-error.ts";
import { parseCount, subcommand } from "./command-line.ts";
import { handleFailures } from "../process/lifecycle/fatal.ts";
import { openMemberProcess } from "../process/lifecycle/member-process.ts";
import { memberEndpointHandler } from "../process/operator-endpoints/member-endpoints.ts";
import {
  podHealthUrl,
  memberConfig,
  PEER_SECURITY,
  podPeerUrl,
  TLS_MODES,
  type PodSettings,
  type TlsMode,
} from "./member-flags.ts";
import { createMemberLogger } from "./io/member-logger.ts";
import { memberHttpSources } from "../process/pod/member-probes.ts";
import { MemberRun, type MemberStep } from "../process/pod/member-run.ts";
import { peerChecker } from "../process/pod/peer-checks.ts";
import { identityResponse, type IdentityResponse } from "../process/operator-endpoints/phase.ts";
import { ServicePresence } from "../process/pod/service-presence.ts";
import { freeSpaceGauge, spaceReport } from "../process/operator-endpoints/space-report.ts";
import { onShutdownSignal } from "../process/lifecycle/signals.ts";
import type { PeerSecurity } from "../consensus/transport/dial-schemes.ts";
import { PodAddresses } from "../consensus/transport/pod-addresses.ts";
import { LastOperatorReport } from "../process/operator-endpoints/operator-report.ts";
import { siteReport } from "../process/operator-endpoints/site-report.ts";
import { startFields } from "../process/lifecycle/start-fields.ts";
import type { Node } from "../member/assembly/node.ts";

interface MemberFlags {
  readonly clusterUid: string;
  readonly permitPublicKey: string;
  readonly peerHostSuffix: string;
  readonly dataDir: string;
  readonly podName?: string;
  readonly podUid?: string;
  readonly clientPort: string;
  readonly peerPort: string;
  readonly metricsPort: string;
  readonly healthPort?: string;
  readonly listenHost?: string;
  readonly tls: string;
  readonly tlsFolder: string;
}

/**
 * The inputs for running a member under the operator: the pod's identity, the member's configuration, and the
 * operator's public key, which verifies permits. A permit is the operator's signed permission for a pod to start a
 * member on its volume.
 */
interface SupervisedMember {
  readonly recipient: PermitRecipient;
  readonly config: Config;
  readonly key: PermitKey;
  readonly peerSecurity: PeerSecurity;
  readonly podAddresses: PodAddresses;
  readonly healthUrl: ServerUrl | undefined;
  /** The peer URLs that the pod tests while it waits for a permit. */
  readonly checkedPeerUrls: readonly string[] | undefined;
  readonly holdsUntilJump: boolean;
}

/**
 * Adds `kvorum member`, which runs one member of a cluster that the operator manages. Tests use `onStep` to kill the
 * process at a given step.
 */
export function addMemberCommand(program: Command, onStep: (step: MemberStep) => void = () => undefined): void {
  subcommand(program, "member")
    .description("run one member of a cluster that the operator manages")
    .usage("[options] [-- etcd's flags]")
    .argument("[etcd-flags...]", "additional etcd flags, except those that are derived from the pod")
    .requiredOption("--cluster-uid <uid>", "UID of the EtcdCluster that the pod belongs to")
    .requiredOption("--permit-public-key <base64>", "the operator's Ed25519 public key (32 bytes)")
    .requiredOption(
      "--peer-host-suffix <suffix>",
      "DNS suffix of the members, such as x-peers.NAMESPACE.svc; a member's host is POD.SUFFIX",
    )
    .requiredOption("--data-dir <dir>", "mount path of the data volume")
    .option("--pod-name <name>", "name of the pod (default: $POD_NAME)")
    .option("--pod-uid <uid>", "UID of the pod (default: $POD_UID)")
    .option("--client-port <port>", "port for clients and probes", "2379")
    .option("--peer-port <port>", "port for peers and the operator", "2380")
    .option("--metrics-port <port>", "port that serves only /metrics and /health; 0 disables it", "2381")
    .option("--health-port <port>", "port that serves only /health, /livez and /readyz (default: none)")
    .option("--listen-host <address>", "address to listen on (default: all addresses)")
    .option("--tls <mode>", `TLS mode for clients, peers and the operator: ${TLS_MODES.join(", ")}`, "off")
    .option(
      "--tls-folder <dir>",
      "directory with ca.crt, tls.crt and tls.key, which are reloaded when they change",
      "/etc/kvorum/tls",
    )
    .addHelpText(
      "after",
      `
If the volume already belongs to this pod, the member starts immediately. Otherwise it stays live but not ready until it
receives a permit that the operator has signed for this pod. On the peer port, GET /kvorum/v1/identity reports the
member's state, and POST /kvorum/v1/permit accepts a permit.

KVORUM_POLICY_FILE sets --policy-file. With TLS, KVORUM_HOLD_UNTIL_JUMP=on refuses every client but the operator.
While it waits, it calls the peer URLs that KVORUM_CHECK_PEERS lists, and reports the results in its identity.

  kvorum member --cluster-uid $UID --permit-public-key $KEY --peer-host-suffix x-peers.default.svc \\
    --data-dir /var/lib/kvorum -- --quota-backend-bytes=8589934592`,
    )
    .action(async (_etcdFlags: unknown, flags: MemberFlags, command: Command) => {
      nameProcess("kvorum", process.argv.slice(2));
      const pod = parsePodSettings(flags);
      const { config, warnings } = memberConfig(pod, command.args);
      const key = PermitKey.parse(flags.permitPublicKey);
      if (!key) throw new CommandError("--permit-public-key must be an Ed25519 public key (32 bytes in base64)");
      const podUid = requireValue(flags.podUid ?? process.env["POD_UID"], "--pod-uid", "POD_UID");
      const recipient = { clusterUid: pod.clusterUid, podName: pod.podName, podUid, peerUrl: podPeerUrl(pod) };
      const healthUrl =
        flags.healthPort === undefined ? undefined : podHealthUrl(pod, parsePort(flags.healthPort, "health-port"));
      const logger = createMemberLogger(config);
      for (const { message, fields } of warnings) logger.warn(message, fields);
      const peerSecurity = PEER_SECURITY[pod.tls];
      const checkedPeerUrls = process.env["KVORUM_CHECK_PEERS"]?.split(",");
      const podAddresses = new PodAddresses(pod.peerHostSuffix, nodeClock, process.env["KVORUM_PEER_HOSTS"]);
      const member = { recipient, config, key, peerSecurity, podAddresses, healthUrl, checkedPeerUrls };
      // Without TLS, the member cannot tell the operator from a client.
      const holdsUntilJump = process.env["KVORUM_HOLD_UNTIL_JUMP"] === "on" && pod.tls !== "off";
      await superviseMember({ ...member, holdsUntilJump }, logger, onStep);
    });
}

/**
 * Binds the ports, serves requests on them and starts the member. Resolves once the member is serving and has published
 * its client URLs, or is waiting for the operator.
 */
async function superviseMember(
  { recipient, config, key, peerSecurity, podAddresses, healthUrl, checkedPeerUrls, holdsUntilJump }: SupervisedMember,
  logger: Logger,
  onStep: (step: MemberStep) => void,
): Promise<void> {
  const failures = handleFailures(logger);
  logStart(logger, config, recipient);
  try {
    const member = await openMemberProcess(config, logger, failures, peerSecurity);
    const { metrics, clientPort, peerServer, peerTls, policy, verifier } = member;
    observeEventLoopDelay(metrics);
    if (healthUrl) await clientPort.listenForHealth(healthUrl);
    // Do not serve requests until `MemberRun.open` has inspected the volume, because the operator acts on the
    // responses.
    const links = { peerServer, podAddresses, presence: new ServicePresence(nodeClock) };
    const sources = memberHttpSources(() => run.phase, metrics, config.compatibility.version, links);
    const clientHttp = new ClientHttp({ ...member, sources });
    const run = await MemberRun.open({ ...member, ...links, recipient, clientHttp, holdsUntilJump, onStep });
    clientPort.startHttp(clientHttp);
    const freeSpace = freeSpaceGauge(config.dataDir);
    const checkPeers = checkedPeerUrls && peerChecker(checkedPeerUrls, peerTls, logger);
    const operatorReport = new LastOperatorReport(nodeClock);
    peerServer.serve(
      memberEndpointHandler({
        etcdVersion: config.compatibility.version,
        identity: () => ({
          ...identityResponse(recipient, run.phase),
          plainConnections: clientPort.plaintextConnections,
          ...run.report,
          compactionHold: run.compactionHold,
          holdsUntilJump: holdsUntilJump || undefined,
          operatorReport: operatorReport.current,
          policy: policy?.status,
          peerChecks: run.phase.kind === "waiting" ? checkPeers?.() : undefined,
          ...(run.phase.kind === "running" && runningReports(run.phase.node, config, freeSpace())),
        }),
        isSigned: (permit) => key.hasSigned(permit),
        verify: (request) => verifier.request(request),
        promote: (request) => run.promote(request),
        admit: (clusterUid) => run.admitClients(clusterUid),
        holdCompaction: (request) => run.holdCompaction(request),
        keepReport: (report) => operatorReport.replace(report),
        offer: (permit) => run.offer(permit),
      }),
    );
    onShutdownSignal(async (signal) => {
      logger.info("received signal; shutting down", { signal });
      await run.stop();
      // Exit with code 0, because a requested shutdown is not a failure of the pod.
      process.exit(0);
    });
    await run.begin();
  } catch (error) {
    failures.onFatal(error);
  }
}

function logStart(logger: Logger, config: Config, recipient: PermitRecipient): void {
  logger.info("starting a member under the operator", {
    ...startFields(config),
    "cluster-uid": recipient.clusterUid,
    "pod-name": recipient.podName,
    "pod-uid": recipient.podUid,
  });
}

function parsePodSettings(flags: MemberFlags): PodSettings {
  const podName = requireValue(flags.podName ?? process.env["POD_NAME"], "--pod-name", "POD_NAME");
  return {
    clusterUid: requireValue(flags.clusterUid, "--cluster-uid"),
    podName: requireDnsName(podName, "--pod-name"),
    peerHostSuffix: requireDnsName(flags.peerHostSuffix, "--peer-host-suffix"),
    dataDir: requireValue(flags.dataDir, "--data-dir"),
    clientPort: parsePort(flags.clientPort, "client-port"),
    peerPort: parsePort(flags.peerPort, "peer-port"),
    metricsPort: flags.metricsPort === "0" ? 0 : parsePort(flags.metricsPort, "metrics-port"),
    listenHost: flags.listenHost,
    tls: parseTlsMode(flags.tls),
    tlsFolder: flags.tlsFolder,
    policyFile: process.env["KVORUM_POLICY_FILE"],
  };
}

function parseTlsMode(text: string): TlsMode {
  const mode = TLS_MODES.find((known) => known === text);
  if (mode) return mode;
  throw new CommandError(`--tls must be one of ${TLS_MODES.join(", ")}, not ${JSON.stringify(text)}`);
}

function requireValue(text: string | undefined, flag: string, variable?: string): string {
  if (text !== undefined && text !== "") return text;
  throw new CommandError(`${flag} is missing${variable === undefined ? "" : `, and $${variable} is not set`}`);
}

function requireDnsName(text: string, flag: string): string {
  if (/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/.test(text)) return text;
  throw new CommandError(`${flag} must be a lowercase DNS name, not ${JSON.stringify(text)}`);
}

function parsePort(text: string, flag: string): number {
  const port = parseCount(text, flag);
  if (port > 0 && port <= 65_535) return port;
  throw new CommandError(`--${flag} must be a port from 1 to 65535, not ${text}`);
}

function runningReports(
  node: Node,
  config: Config,
  freeBytes: number | undefined,
): Pick<IdentityResponse, "site" | "space"> {
  return { site: siteReport(node, config), space: spaceReport(node, freeBytes) };
}
