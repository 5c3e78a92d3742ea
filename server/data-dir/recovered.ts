import type { ClusterId, NodeId } from "../base/ids.ts";
import type { Random } from "../base/prng.ts";
import type { StateMachineOptions } from "../apply/state-machine.ts";
import type { Store } from "../backend/store.ts";
import type { Disk, DiskLock } from "../ports/disk.ts";
import type { Clock } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";
import type { PeerCalls, RemoteMember } from "../ports/network.ts";
import type { Wal } from "../wal/wal.ts";
import type { FindEarlyPeers, InitialCluster } from "./bootstrap/bootstrap.ts";
import type { DataFolder } from "./data-folder.ts";
import type { LogIdentity } from "./safeguards/identity-marker.ts";
import type { RecoveredLog } from "../ports/log.ts";
import type { RemovalMarker } from "./safeguards/removal-marker.ts";
import type { Replica } from "./replica.ts";
import type { SameUrls } from "./bootstrap/same-urls.ts";

/** What a start needs to know. */
export interface RecoverOptions {
  readonly disk: Disk;
  readonly folder: DataFolder;
  readonly walSegmentBytes?: number | undefined;
  readonly openStore: (folder: string) => Promise<Store>;
  /** Without `memberId`, which the data dir or the bootstrap tells. */
  readonly machine: Omit<StateMachineOptions, "memberId">;
  readonly cluster: InitialCluster;
  readonly clusterState: "new" | "existing";
  /** Make a cluster of one out of what the data dir holds; of a data dir that holds nothing it asks nothing. */
  readonly forcesNewCluster?: boolean | undefined;
  readonly calls: PeerCalls;
  /** Compares the peer URLs of a member that joins; letter for letter if it is not given. */
  readonly sameUrls?: SameUrls | undefined;
  readonly earlyPeers?: FindEarlyPeers | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly lock: (folder: string) => Promise<DiskLock>;
  readonly random: Random;
}

/** A member as its log and store have it. */
export interface RecoveredMember {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  /** For the stores that replace this one. */
  readonly logIdentity: LogIdentity;
  readonly replica: Replica;
  readonly wal: Wal;
  readonly log: RecoveredLog;
  /** Whom to talk to until the log tells the members. */
  readonly peers: readonly RemoteMember[];
  readonly isFresh: boolean;
}

/** A member as it starts: who it is, its state and its log. */
export interface Recovered extends RecoveredMember {
  readonly removalMarker: RemovalMarker;
  readonly lock: DiskLock;
}
