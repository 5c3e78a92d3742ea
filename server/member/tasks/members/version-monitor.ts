import { ROUGHLY, type Clock, type Timer } from "../../../lib/ports/clock.ts";
import { COMPATIBILITIES, type Compatibility } from "../../../lib/base/compatibility.ts";
import {
  formatStoredVersion,
  isOlderVersion,
  type MinorVersion,
  parsePeerVersion,
  parseStoredVersion,
} from "../../../lib/base/minor-version.ts";
import { newerOf } from "../../../state/cluster/entry-version.ts";
import { UNDECIDED_CLUSTER_VERSION } from "../../../state/cluster/storage-version.ts";
import { LEADER_WORK_CONTEXT, type RequestContext } from "../proposals.ts";
import type { Leadership } from "../../../consensus/driver/leadership.ts";
import type { Command } from "../command.ts";
import type { PeerVersions } from "./peer-versions.ts";
import { updateStorageVersion, type StorageVersionOptions } from "./update-storage-version.ts";

/** How often the members' versions are polled (etcd's monitorVersionInterval). */
export const POLL_INTERVAL_MS = 4000;

export interface VersionMonitorOptions extends StorageVersionOptions {
  readonly leadership: Leadership;
  readonly peerVersions: Pick<PeerVersions, "fetch">;
  readonly clock: Clock;
  readonly propose: (command: Command, caller?: undefined, context?: RequestContext) => Promise<unknown>;
  readonly keepsClusterVersion?: boolean | undefined;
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

  constructor(options: VersionMonitorOptions) {
    this.#options = options;
    this.#timer = options.clock.every(POLL_INTERVAL_MS, () => this.check(), ROUGHLY);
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
    const { leadership, peerVersions } = this.#options;
    (leadership.isConfirmedLeader ? this.#decideClusterVersion() : peerVersions.fetch())
      .catch(this.#logFailure)
      .finally(() => {
        this.#isPolling = false;
        if (this.#isDecisionPending) this.#decideSoon();
      });
  }

  /** Updates this member's storage version. Also call it when the cluster version changes. */
  updateStorage(): Promise<void> {
    this.#noteClusterVersion();
    return updateStorageVersion(this.#options);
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
    for (const response of await this.#options.peerVersions.fetch()) {
      if (!response) return [];
      versions.push(formatStoredVersion(parsePeerVersion(response.etcdserver)));
    }
    return versions.toSorted(compareVersions);
  }
}

/** Compares two versions by major and minor. Returns a negative number, zero or a positive number. */
function compareVersions(a: string, b: string): number {
  const [first, second] = [parsePeerVersion(a), parsePeerVersion(b)];
  return first.major - second.major || first.minor - second.minor;
}
