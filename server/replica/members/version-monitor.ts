import type { StateMachine } from "../../apply/state-machine.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { Log } from "../../ports/log.ts";
import type { Logger } from "../../ports/logger.ts";
import type { PeerCalls, PeerVersion } from "../../ports/network.ts";
import { COMPATIBILITIES, type Compatibility } from "../../base/compatibility.ts";
import type { NodeId } from "../../base/ids.ts";
import {
  formatStoredVersion,
  isOlderVersion,
  parseStoredVersion,
  type MinorVersion,
} from "../../base/minor-version.ts";
import { newerOf, newestVersionIn } from "../../cluster/entry-version.ts";
import { UNDECIDED_CLUSTER_VERSION } from "../../cluster/storage-version.ts";
import { LEADER_WORK_CONTEXT, type RequestContext } from "../proposals.ts";
import type { Leadership } from "../../consensus/leadership.ts";
import type { Command } from "../command.ts";
import type { Replica } from "../../data-dir/replica.ts";

/** How often the members' versions are polled (etcd's monitorVersionInterval). */
export const POLL_INTERVAL_MS = 4000;
const PEER_TIMEOUT_MS = 1000;
/** The bytes of the log that are scanned at a time. */
const PAGE_BYTES = 1024 * 1024;

export interface VersionMonitorOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly log: Pick<Log, "read">;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly propose: (command: Command, caller?: undefined, context?: RequestContext) => Promise<unknown>;
  readonly keepsClusterVersion?: boolean | undefined;
  /** Called when a cluster version is applied, and at each poll, because a snapshot can bring one too. It must not reject. */
  readonly onVersion?: ((machine: StateMachine) => Promise<void>) | undefined;
}

/**
 * Polls the other members for their versions. The leader proposes the lowest as the cluster version, and every member
 * updates its storage version to match.
 */
export class VersionMonitor {
  readonly #options: VersionMonitorOptions;
  readonly #timer: Timer;
  #isPolling = false;
  /** The newest cluster version that this process has seen, to which a canceled downgrade must return. */
  #newestVersion: MinorVersion | undefined;
  /**
   * Whether this member was confirmed as leader while a poll was running. If so, it must decide the cluster version
   * after that poll.
   */
  #isDecisionPending = false;
  /**
   * Whether each member is a Kvorum member, according to its last response. A member may have gone back to etcd since,
   * so this only chooses the kind of a change. Raft and the transport keep joint changes from an etcd.
   */
  readonly #kvorumMembers = new Map<NodeId, boolean>();

  constructor(options: VersionMonitorOptions) {
    this.#options = options;
    this.#timer = options.clock.every(POLL_INTERVAL_MS, () => {
      this.check();
    });
    options.leadership.onChange(() => {
      this.check();
    });
    options.leadership.onConfirmed(() => this.#decideSoon());
  }

  readonly #logFailure = (error: unknown): void => {
    this.#options.logger.warn("failed to decide the cluster version", { error: String(error) });
  };

  stop(): void {
    this.#timer.cancel();
    this.#isDecisionPending = false;
  }

  /**
   * Returns the mode that this member reports to its peers. Every leader, also an etcd, raises the cluster to the lowest
   * such report. A member that was not asked to upgrade therefore reports the oldest mode that its cluster allows.
   */
  offeredMode(): Compatibility {
    const { compatibility, membership } = this.#options.replica.machine;
    const kept = this.#noteClusterVersion();
    // A downgrade ends once every member reports the older release, so it needs the true mode.
    if (!kept || this.#options.keepsClusterVersion !== true || membership.downgrade.isEnabled) return compatibility;
    return Object.values(COMPATIBILITIES).find(({ release }) => !isOlderVersion(release, kept)) ?? compatibility;
  }

  /** Returns the newest cluster version so far, or undefined if the cluster has not decided on one. */
  #noteClusterVersion(): MinorVersion | undefined {
    const { clusterVersion = UNDECIDED_CLUSTER_VERSION } = this.#options.replica.machine.membership;
    if (clusterVersion === UNDECIDED_CLUSTER_VERSION) return this.#newestVersion;
    return (this.#newestVersion = newerOf(this.#newestVersion, parseStoredVersion(clusterVersion)));
  }

  /** Decides the cluster version, either now or after the running poll. */
  #decideSoon(): void {
    this.#isDecisionPending = this.#isPolling;
    this.check();
  }

  /**
   * Updates the storage version and polls the members' versions. Followers poll too, because a future leader must know
   * which members run Kvorum, even if those members are down by then.
   */
  check(): void {
    this.updateStorage().catch(this.#logFailure);
    if (this.#isPolling) return;
    this.#isPolling = true;
    (this.#options.leadership.isConfirmedLeader ? this.#decideClusterVersion() : this.#fetchVersions())
      .catch(this.#logFailure)
      .finally(() => {
        this.#isPolling = false;
        if (this.#isDecisionPending) this.#decideSoon();
      });
  }

  /**
   * Updates this member's storage version to match the cluster version. They can differ because the cluster version has
   * changed, or because the store was changed externally. Every member does this for itself. Also call it when the
   * cluster version changes.
   */
  async updateStorage(): Promise<void> {
    const { replica, logger } = this.#options;
    this.#noteClusterVersion();
    const { clusterVersion: targetClusterVersion } = replica.machine.membership;
    const requiredVersion = replica.machine.storageVersion.isDowngradeTo(targetClusterVersion)
      ? await this.#versionRequiredByLog()
      : undefined;
    // Read the state again, because it may have changed while the log was scanned.
    const { membership, storageVersion } = replica.machine;
    const { clusterVersion, downgrade } = membership;
    const step = storageVersion.updateToClusterVersion(clusterVersion, () => requiredVersion);
    void this.#options.onVersion?.(replica.machine);
    if (step.kind === "same") return;
    const versions = { "cluster-version": clusterVersion, "storage-version": step.from };
    if (step.kind === "refused") {
      logger.error("failed to update storage version", { ...versions, error: step.reason });
      return;
    }
    logger.info("cluster version differs from storage version.", versions);
    logger.info("updated storage version", { "new-storage-version": step.to });
    if (!downgrade.isEnabled) return;
    const { targetVersion } = downgrade;
    logger.info("The server is ready to downgrade", {
      "target-version": targetVersion,
      "server-version": replica.machine.compatibility.version,
    });
  }

  /** Returns the newest etcd release that any log entry since the last snapshot requires. */
  async #versionRequiredByLog(): Promise<MinorVersion | undefined> {
    let newest: MinorVersion | undefined;
    let lastIndex = 0;
    for (;;) {
      const entries = await this.#options.log.read(lastIndex, PAGE_BYTES);
      if (entries.length === 0) return newest;
      newest = newerOf(newest, newestVersionIn(entries));
      lastIndex = entries.at(-1)?.index ?? lastIndex;
    }
  }

  /**
   * Checks whether every member accepts ConfChangeV2, which only Kvorum members do. For an unreachable member, its last
   * response is used. With `mustRespond`, every member that has started must respond now.
   */
  async allAreKvorum(mustRespond = false): Promise<boolean> {
    const { selfId, replica } = this.#options;
    // A standby runs Kvorum, and its silence must not delay a repair of the voters.
    const peers = this.#peers().filter(({ isStandby }) => !isStandby);
    const responses = await this.#fetchVersions(peers);
    if (mustRespond && peers.some(({ name }, index) => name !== "" && !responses[index])) return false;
    return replica.machine.membership.members.every(
      // A member that has not started (and so has no name) applies no entries yet. A member that has started but never
      // responded may run etcd.
      (member) =>
        member.id === selfId || member.isStandby === true || (this.#kvorumMembers.get(member.id) ?? member.name === ""),
    );
  }

  /**
   * Checks whether a joint change can swap these members. A dead member may never have responded to this process, and
   * must still be replaceable. So it is enough if no member is known to run etcd, and Kvorum members are a majority
   * before and after the swap. If the silent member returns as an etcd, it gets a snapshot in place of the change.
   */
  async canSwap(successor: NodeId, replaced: NodeId): Promise<boolean> {
    if (await this.allAreKvorum()) return true;
    const { members } = this.#options.replica.machine.membership;
    const isKvorum = (id: NodeId): boolean | undefined => id === this.#options.selfId || this.#kvorumMembers.get(id);
    if (members.some(({ id }) => isKvorum(id) === false)) return false;
    const before = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    const after = before.map((id) => (id === replaced ? successor : id));
    return [before, after].every((voters) => voters.filter(isKvorum).length > voters.length / 2);
  }

  /**
   * Checks whether a learner may have the peer URL of the voter that it replaces. An etcd never gets that entry, so only
   * the replaced voter may be one, and only if the other voters can commit without it.
   */
  async canShareUrl(replaced: NodeId): Promise<boolean> {
    const peers = this.#peers().filter(({ id, isStandby }) => id !== replaced && !isStandby);
    const responses = await this.#fetchVersions(peers);
    if (peers.some(({ id }) => this.#kvorumMembers.get(id) === false)) return false;
    if (this.#kvorumMembers.get(replaced) !== false) return true;
    const voters = this.#options.replica.machine.membership.members.filter(({ isLearner }) => !isLearner);
    return 1 + peers.filter(({ isLearner }, index) => !isLearner && responses[index]).length > voters.length / 2;
  }

  async #decideClusterVersion(): Promise<void> {
    const { replica } = this.#options;
    const versions = await this.#fetchSortedVersions();
    const [lowest] = versions;
    const { clusterVersion: current, downgrade } = replica.machine.membership;
    if (current === undefined) await this.#propose({ clusterVersionSet: { ver: lowest ?? UNDECIDED_CLUSTER_VERSION } });
    else if (downgrade.isEnabled) await this.#advanceDowngrade(downgrade.targetVersion, current, versions.at(-1));
    else if (lowest !== undefined && compareVersions(lowest, current) > 0) {
      await this.#propose({ clusterVersionSet: { ver: lowest } });
    }
  }

  #propose(command: Command): Promise<unknown> {
    return this.#options.propose(command, undefined, LEADER_WORK_CONTEXT);
  }

  /** Lowers the cluster version to the downgrade target. Ends the downgrade once every member runs that version. */
  async #advanceDowngrade(target: string, current: string, highest: string | undefined): Promise<void> {
    if (highest === undefined) return;
    if (compareVersions(current, target) !== 0) await this.#propose({ clusterVersionSet: { ver: target } });
    else if (compareVersions(highest, target) === 0) await this.#propose({ downgradeInfoSet: { enabled: false } });
  }

  /**
   * Returns the major and minor version of each member, oldest first. Returns an empty list if any member did not
   * respond.
   */
  async #fetchSortedVersions(): Promise<readonly string[]> {
    const versions = [formatStoredVersion(this.offeredMode().release)];
    for (const response of await this.#fetchVersions()) {
      if (!response) return [];
      versions.push(`${response.etcdserver.split(".").slice(0, 2).join(".")}.0`);
    }
    return versions.toSorted(compareVersions);
  }

  #peers() {
    const { selfId, replica } = this.#options;
    return replica.machine.membership.members.filter(({ id }) => id !== selfId);
  }

  #fetchVersions(peers = this.#peers()): Promise<readonly (PeerVersion | undefined)[]> {
    const { calls } = this.#options;
    return Promise.all(
      peers.map(async (member) => {
        try {
          const version = await calls.version(member.peerUrls, PEER_TIMEOUT_MS);
          this.#kvorumMembers.set(member.id, version.kvorum !== undefined);
          return version;
        } catch {
          return undefined;
        }
      }),
    );
  }
}

/** Compares two versions by major and minor. Returns a negative number, zero or a positive number. */
function compareVersions(a: string, b: string): number {
  const [aMajor = 0, aMinor = 0] = a.split(".").map(Number);
  const [bMajor = 0, bMinor = 0] = b.split(".").map(Number);
  return aMajor - bMajor || aMinor - bMinor;
}
