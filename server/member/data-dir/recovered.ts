import type { ClusterId, NodeId } from "../../lib/base/ids.ts";
import type { Random } from "../../lib/base/prng.ts";
import type { StateMachineOptions } from "../../state/apply/state-machine.ts";
import type { Store } from "../../storage/backend/store.ts";
import type { Disk, DiskLock } from "../../lib/ports/disk.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { PeerCalls, RemoteMember } from "../../lib/ports/network.ts";
import type { Wal } from "../../storage/wal/wal.ts";
import type { FindEarlyPeers, InitialCluster } from "./bootstrap/bootstrap.ts";
import type { DataFolder } from "./data-folder.ts";
import type { LogIdentity } from "./safeguards/identity-marker.ts";
import type { Divergence, RecoveredLog } from "../../lib/ports/log.ts";
import type { RemovalMarker } from "./safeguards/removal-marker.ts";
import type { Replica } from "./replica.ts";
import type { SameUrls } from "./bootstrap/same-urls.ts";

/** Opens or creates the store in a folder. */
export type OpenStore = (folder: string) => Promise<Store>;

/** The settings and dependencies for starting a member from its data directory. */
export interface RecoverOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly walSegmentBytes?: number | undefined;
  readonly openStore: OpenStore;
  /** Called with the folder of an existing store, before a restart opens it. */
  readonly prepareStore?: ((folder: string) => Promise<void>) | undefined;
  /** Called with the bytes of each batch of rows that a restart loads from the store. */
  readonly onLoaded?: (bytes: number) => void;
  /** Called with the progress of a migration from an older format. */
  readonly onMigrated?: ((bytes: number, totalBytes: number) => void) | undefined;
  /** The state machine's options, without `memberId`, which comes from the data directory or the bootstrap. */
  readonly machine: Omit<StateMachineOptions, "memberId">;
  readonly cluster: InitialCluster;
  readonly clusterState: "new" | "existing";
  /** Whether to turn the existing data into a single-member cluster. It has no effect on an empty data directory. */
  readonly forcesNewCluster?: boolean | undefined;
  readonly calls: PeerCalls;
  /** Compares the peer URLs of a joining member. By default, they are compared as strings. */
  readonly sameUrls?: SameUrls | undefined;
  /** Waits for running members to connect to this member during startup, and returns their peer URLs. */
  readonly findEarlyPeers?: FindEarlyPeers | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly lock: (folder: string) => Promise<DiskLock>;
  readonly random: Random;
}

/** A member's state, as recovered from its WAL and store. */
export interface RecoveredMember {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  /**
   * The identity of the WAL. It is recorded in every store that replaces the current store, to tie that store to the
   * WAL.
   */
  readonly logIdentity: LogIdentity;
  readonly replica: Replica;
  readonly wal: Wal;
  readonly log: RecoveredLog;
  /** The peers to contact until the log provides the membership. */
  readonly peers: readonly RemoteMember[];
  /** Whether this start bootstrapped the member, rather than resuming it from existing data. */
  readonly isFirstStart: boolean;
}

/**
 * A recovered member, with the lock on its data directory and the marker file that records whether peers have reported
 * it as removed.
 */
export interface Recovered extends RecoveredMember {
  readonly removalMarker: RemovalMarker;
  /** Whether an earlier process has recorded that the cluster has had a standby. */
  readonly hasHadStandby: boolean;
  readonly divergence: Divergence & { stop(): Promise<void> };
  readonly lock: DiskLock;
}
