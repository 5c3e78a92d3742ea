import { DomainError } from "../../lib/base/domain-error.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import { KVORUM_VERSION } from "../../lib/base/versions.ts";
import { failAsDamaged } from "../../lib/ports/damage-error.ts";
import type { RemoteMember } from "../../lib/ports/network.ts";
import type { PeerRequestHandlers } from "../../lib/ports/peer-handlers.ts";
import type { Replica } from "../data-dir/replica.ts";
import type { ApplyFailureCheck } from "./integrity/apply-failure-check.ts";
import type { Hashing } from "./integrity/hashing.ts";
import type { LeaseRequests } from "./lease-requests.ts";
import type { MemberChanges } from "./members/member-changes.ts";
import type { RecordSource } from "./store/record-source.ts";

export interface PeerRequestHandlersOptions {
  readonly replica: Replica;
  readonly hashing: Hashing;
  readonly records: RecordSource;
  readonly failureCheck: ApplyFailureCheck;
  /** The members to report while the applied state has no members yet. */
  readonly initialMembers: readonly RemoteMember[];
  /**
   * `leases` and `changes` are getters, because those components send requests to peers and are therefore created after
   * these handlers.
   */
  readonly leases: () => LeaseRequests;
  readonly changes: () => MemberChanges;
  readonly linearizable: () => Promise<void>;
  /** Returns the version to which this member lets the leader raise the cluster. */
  readonly offeredVersion: () => string;
}

/** Creates the handlers that respond to peers' requests from the replicated state. */
export function createPeerRequestHandlers(options: PeerRequestHandlersOptions): PeerRequestHandlers {
  const { replica } = options;
  const membership = () => replica.machine.membership;
  return {
    members: async () => currentMembers(options),
    version: async () => ({
      etcdserver: options.offeredVersion(),
      etcdcluster: membership().clusterVersion ?? "not_decided",
      storage: replica.machine.storageVersion.detected ?? "unknown",
      kvorum: KVORUM_VERSION,
      standby: true,
    }),
    async downgradeEnabled() {
      await options.linearizable();
      return membership().downgrade.isEnabled;
    },
    renewLease: (id, context) => options.leases().renewAsLeader(id, context),
    renewLeases: (ids, context) => options.leases().renewBatchAsLeader(ids, context),
    leaseTimeToLive: (id, keys) => options.leases().timeToLiveAsLeader(id, keys),
    async promote(id: NodeId, context) {
      await options.changes().promote(id, context);
      return currentMembers(options);
    },
    entryOutcome: (index) => options.failureCheck.reportOutcome(index),
    record: (revision) => options.records.readForPeer(revision),
    async hashKv(revision) {
      const { mvcc } = replica.machine;
      if (revision > mvcc.currentRevision) throw new DomainError("future-revision");
      const result = await options.hashing.hashKv(revision).catch(failAsDamaged);
      return {
        revision: mvcc.currentRevision,
        hash: result.hash,
        compactRevision: result.compactRevision,
        hashRevision: result.revision,
      };
    },
  };
}

function currentMembers({ replica, initialMembers }: PeerRequestHandlersOptions): readonly RemoteMember[] {
  const { members } = replica.machine.membership;
  return members.length > 0 ? members : initialMembers;
}
