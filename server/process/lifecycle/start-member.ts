import { ExplainedError } from "../../lib/base/explained-error.ts";
import { goDurationText } from "../../lib/base/go-duration.ts";
import { resolve } from "node:path";
import type { Config } from "../config/config.ts";
import { memberLocalAddress } from "../config/cluster/member-local-address.ts";
import { verifyBootstrap } from "../config/cluster/verify-bootstrap.ts";
import { resolveAddress } from "./resolve-address.ts";
import { cryptoRandom } from "../../lib/system/crypto-random.ts";
import { memberStoreOpener } from "../../storage/store/open-store.ts";
import { memberClock, nodeClock } from "../../lib/system/node-clock.ts";
import { collectDropped } from "../../lib/v8/major-collection.ts";
import { freeBytes } from "../../storage/disk/free-space.ts";
import { measuredDisk } from "../../storage/disk/measured-disk.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { diskWithReserve, ReservedSpace } from "../../storage/disk/reserved-space.ts";
import { unsyncedDisk } from "../../storage/disk/unsynced-disk.ts";
import { BootstrapError, type MemberIdentity } from "../../member/data-dir/bootstrap/bootstrap.ts";
import { dataFolder, type DataFolder } from "../../member/data-dir/data-folder.ts";
import { hasStoredMembership } from "../../member/data-dir/safeguards/inspect-data.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { NodeDependencies } from "../../member/assembly/node-options.ts";
import { NodeStats } from "../../member/tasks/node-stats.ts";
import { sameUrlsByAddress, type SameUrls } from "../../member/data-dir/bootstrap/same-urls.ts";
import { startNode } from "../../member/assembly/start-node.ts";
import { isUnreadable } from "../../lib/ports/damage-error.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { peerCalls } from "../../consensus/transport/peer-calls.ts";
import { PeerClient } from "../../consensus/transport/peer-client.ts";
import type { PodAddresses } from "../../consensus/transport/pod-addresses.ts";
import { earlyPeers } from "../listeners/early-peers.ts";
import { bootstrapConfig } from "./bootstrap-config.ts";
import type { PeerServer } from "../listeners/peer-server.ts";
import { LossWatch } from "./loss-watch.ts";
import { nodeConfig } from "./node-config.ts";
import { RemovedError } from "./removed-error.ts";
import { peerServerName, withServerName } from "../listeners/peer-server-name.ts";
import { peerClientTls, type PeerTlsSettings } from "../listeners/peer-tls.ts";
import { slowApplyFields } from "../../api/services/telemetry/slow-apply-fields.ts";
import { swappedDataAdvice } from "./swapped-data.ts";
import type { DataVerifier } from "../../member/verification/data-verifier.ts";
import { standaloneLocks } from "./lock-folder.ts";
import { canReplayAfter } from "../../member/data-dir/safeguards/can-replay.ts";
import type { RecoverOptions } from "../../member/data-dir/recovered.ts";
import type { MemberStoreOptions } from "../../storage/leveldb/leveldown-store.ts";
import { trimIfCopied } from "../../storage/store/trim-copied-log.ts";
import { conversionProgress } from "./conversion/conversion-progress.ts";
import { extendStartTimeout } from "./notify-ready.ts";

/** As in etcd, the timeout for dialing a peer is this plus the election timeout. */
const BASE_DIAL_TIMEOUT_MS = 1000;

export interface MemberOptions {
  readonly config: Config;
  readonly logger: Logger;
  readonly peerServer: PeerServer;
  readonly peerTls: PeerTlsSettings;
  readonly onFatal: (error: unknown) => void;
  /** It is started with the member. The caller stops it before the member. */
  readonly verifier: DataVerifier;
  readonly onVersion?: NodeDependencies["onVersion"];
  /** The hooks of an operator-managed member. Without them, the flags alone determine how the member starts. */
  readonly supervision?: Supervision;
}

/** The hooks through which `kvorum member` supervises a member's start. */
export interface Supervision {
  /** The identity that the member must have if it joins a running cluster. */
  readonly joinsAs: MemberIdentity | undefined;
  readonly podAddresses: PodAddresses;
  readonly lock: NodeDependencies["lock"];
  readonly archivedRevision: NodeDependencies["archivedRevision"];
  /** Receives the statistics before the store is loaded. */
  readonly onStats: (stats: NodeStats) => void;
  readonly beforeParticipating: (member: MemberIdentity) => Promise<void>;
  /** Called when the cluster has removed this member. An unsupervised member exits instead. */
  readonly onRemoved: () => void;
}

/** Starts this process's member on the real disk, clock and network. */
export async function startMember({
  config: providedConfig,
  logger,
  peerServer,
  peerTls,
  onFatal: exit,
  verifier,
  onVersion,
  supervision,
}: MemberOptions): Promise<Node> {
  let lossWatch: LossWatch | undefined;
  const onFatal = (error: unknown): void => (lossWatch?.absorb(error) ? undefined : exit(verifier.beforeExit(error)));
  const clock = memberClock;
  const folder = resolveDataFolder(providedConfig);
  const { config, serverName, sameUrls } = await resolveConfig(providedConfig, folder, logger);
  const { cluster, ...rest } = nodeConfig(config);
  const stats = createStats(config, logger);
  supervision?.onStats(stats);
  const localAddress = chooseLocalAddress(config, logger);
  const reservedSpace = new ReservedSpace(nodeDisk, reservedFolders(providedConfig, folder), logger);
  const disk = diskWithReserve(config.unsafeNoFsync ? unsyncedDisk(nodeDisk) : nodeDisk, reservedSpace);
  const tls = withServerName(peerClientTls(peerTls, logger), serverName);
  const dialTimeoutMs = BASE_DIAL_TIMEOUT_MS + providedConfig.electionTimeoutMs;
  const addresses = { localAddress, podAddresses: supervision?.podAddresses };
  const callClient = new PeerClient({ tls, security: peerTls.security, ...addresses, clock, dialTimeoutMs });
  // An unreadable record fails only the work that needs it, which may be the start.
  const onUnreadable = (error: unknown): void => (isUnreadable(error) ? verifier.onUnreadable(error) : onFatal(error));
  const settings = {
    localPeerUrls: config.initialAdvertisePeerUrls.map((url) => url.text),
    electionTimeoutMs: config.electionTimeoutMs,
    etcdVersion: config.compatibility.version,
    memberFolder: folder.member,
    ...addresses,
    serverName,
  };
  const node = await startNode(
    { ...rest, cluster: { ...cluster, expectedIdentity: supervision?.joinsAs } },
    {
      disk: measuredDisk(disk, folder.wal, stats.log, logger),
      stats,
      folder,
      freeBytes,
      clock,
      collectDropped,
      clientClock: nodeClock,
      logger,
      onFatal,
      onVersion,
      knownDamage: verifier,
      random: cryptoRandom,
      sameUrls,
      ...storeAccess(folder, { reservedSpace, onUnreadable, logger }),
      lock: supervision?.lock ?? standaloneLocks(folder, logger),
      beforeParticipating: supervision?.beforeParticipating,
      archivedRevision: supervision?.archivedRevision,
      // An operator-managed member skips the search for running peers, because the operator decides whether it may
      // bootstrap a cluster.
      findEarlyPeers: supervision ? undefined : () => earlyPeers(config, peerServer),
      createPeerCalls: (clusterId) => peerCalls({ client: callClient, clock, clusterId, tickets: peerServer.tickets }),
      openLog: await peerServer.prepare(settings),
      onRemoved(advice) {
        logger.warn("server has been removed", { error: "the member has been permanently removed from the cluster" });
        if (supervision) supervision.onRemoved();
        else onFatal(new RemovedError(advice));
      },
    },
  );
  await verifier.start(node.replica);
  warnOfSwappedData(node, settings.localPeerUrls, logger);
  reservedSpace.reserve();
  lossWatch = new LossWatch({ folder, node, clock, logger, onLoss: (damage) => verifier.onLoss(damage) });
  return node;
}

function storeAccess(
  folder: DataFolder,
  member: MemberStoreOptions,
): Pick<RecoverOptions, "prepareStore" | "openStore" | "onMigrated"> {
  const { logger } = member;
  return {
    prepareStore: (store) => trimIfCopied(store, (index) => canReplayAfter(nodeDisk, folder, index)),
    openStore: memberStoreOpener(folder.snapshots, { ...member, ...storeOverrides() }),
    onMigrated: conversionProgress(logger, () => extendStartTimeout(logger), "migration"),
  };
}

function reservedFolders({ walDir }: Config, { member, wal }: DataFolder): readonly string[] {
  return walDir ? [member, wal] : [member];
}

function warnOfSwappedData(node: Node, localPeerUrls: readonly string[], logger: Logger): void {
  const advice = swappedDataAdvice(node.machine.membership.members, node.selfId, localPeerUrls);
  if (advice !== undefined) logger.error(advice);
}

/** Tests set this variable, so that the store reopens its database several times in minutes. */
function storeOverrides(): { readonly reopenBytes?: number } {
  const text = process.env["KVORUM_STORE_REOPEN_BYTES"];
  if (!text) return {};
  if (/^[1-9]\d*$/.test(text)) return { reopenBytes: Number(text) };
  throw new ExplainedError(
    `KVORUM_STORE_REOPEN_BYTES is ${JSON.stringify(text)}: set it to a number of bytes, or unset it`,
  );
}

/** Completes the configuration of a new member through discovery. A member with stored data needs none. */
async function resolveConfig(
  providedConfig: Config,
  folder: DataFolder,
  logger: Logger,
): Promise<{ readonly config: Config; readonly serverName: string | undefined; readonly sameUrls: SameUrls }> {
  // Check for stored data before discovery registers a new member, because this may be an existing member whose WAL is
  // missing.
  const isBootstrapped = await hasStoredMembership(nodeDisk, folder);
  const sameUrls = sameUrlsByAddress({ resolveHost: resolveAddress, clock: memberClock, logger });
  const config = isBootstrapped
    ? ignoreDiscovery(providedConfig, folder.wal, logger)
    : await prepareBootstrap(providedConfig, logger, sameUrls);
  // As in etcd, a restarted member reads the membership from its log and verifies each peer by its own host name.
  const serverName = isBootstrapped ? undefined : peerServerName(config);
  return { config, serverName, sameUrls };
}

/** Returns the member's folders as absolute paths, because the paths are stored and appear in messages. */
export function resolveDataFolder({ dataDir, walDir }: Config): DataFolder {
  return dataFolder(resolve(dataDir), walDir && resolve(walDir));
}

/** Creates the member's statistics, and logs requests that take too long to apply. */
function createStats({ warningApplyDurationMs }: Config, logger: Logger): NodeStats {
  return new NodeStats({
    nowMs: () => nodeClock.monotonicMs(),
    idleMs: () => performance.nodeTiming.idleTime,
    slowApplyMs: warningApplyDurationMs,
    onSlowApply(request, tookMs, result) {
      logger.warn("apply request took too long", {
        took: goDurationText(tookMs),
        "expected-duration": goDurationText(warningApplyDurationMs),
        ...slowApplyFields(request, result),
      });
    },
  });
}

function chooseLocalAddress(config: Config, logger: Logger): string | undefined {
  if (!config.featureGates.SetMemberLocalAddr) return undefined;
  const address = memberLocalAddress(config);
  if (address !== undefined) logger.info("setting member local address", { LocalAddr: address });
  else logger.warn("unable to set a member local address due to lack of suitable local addresses");
  return address;
}

/**
 * Runs discovery and verifies the bootstrap flags. Call it only for an empty data directory. After that, the log
 * determines the membership, and the flags may be out of date.
 */
async function prepareBootstrap(providedConfig: Config, logger: Logger, sameUrls: SameUrls): Promise<Config> {
  const config = await bootstrapConfig(providedConfig, logger);
  const mismatch = await verifyBootstrap(config, sameUrls);
  if (mismatch !== undefined) throw new BootstrapError(mismatch);
  return config;
}

function ignoreDiscovery(config: Config, walFolder: string, logger: Logger): Config {
  if (config.discovery?.kind === "v3" || config.discovery?.kind === "v2") {
    logger.warn("discovery token is ignored since cluster already initialized; valid logs are found", {
      "wal-dir": walFolder,
    });
  }
  return config;
}
