import { DEFAULT_COMPATIBILITY, type Compatibility } from "../../../lib/base/compatibility.ts";
import { ExplainedError } from "../../../lib/base/explained-error.ts";
import { must } from "../../../lib/base/assert.ts";
import { hexId, type ClusterId, type NodeId } from "../../../lib/base/ids.ts";
import { parsePeerVersion } from "../../../lib/base/minor-version.ts";
import { memberJson } from "../../../state/cluster/member-json.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { PeerCalls, RemoteMember, RemoteMembers } from "../../../lib/ports/network.ts";
import { encodeConfChange } from "../../../lib/proto/raft-codec-confchange.ts";
import { ConfChangeType, EntryType, type Entry, type HardState } from "../../../lib/proto/raft-message.ts";
import { computeClusterId, memberId } from "./member-id.ts";
import { readableMembers } from "../safeguards/readable-members.ts";
import { sameStrings, type SameUrls } from "./same-urls.ts";

/** The timeout for the request that checks whether one peer already lists this member. */
const PEER_TIMEOUT_MS = 1000;
/** The timeout for requests to the members of a running cluster. */
const JOIN_TIMEOUT_MS = 10_000;

/** One member of `--initial-cluster`. */
export interface InitialMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface InitialCluster {
  readonly selfName: string;
  readonly token: string;
  readonly members: readonly InitialMember[];
  /**
   * The IDs that this member must have if it joins a running cluster. If undefined, the member takes the ID that the
   * cluster lists for its peer URLs.
   */
  readonly expectedIdentity?: MemberIdentity | undefined;
}

/** The IDs of a member and of its cluster. */
export interface MemberIdentity {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
}

/** A new member's identity and the initial contents of its log. */
export interface BootstrapState extends MemberIdentity {
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  /** The members that are known before any entry is applied. They are the first peers to contact. */
  readonly peers: readonly RemoteMember[];
}

/** An error that prevents a member from starting. Its message gives the reason. */
export class BootstrapError extends ExplainedError {
  override readonly name = "BootstrapError";
}

/** An attempt to start as the wrong member or in the wrong cluster. A retry does not help. */
export class WrongMemberError extends BootstrapError {}

/**
 * Returns the peer URLs of "early peers": running members that connect to this member while it is still starting. It
 * waits briefly for such connections.
 */
export type FindEarlyPeers = () => Promise<readonly string[]>;

/**
 * Returns the initial state of a member of a new cluster, after checking that no reachable peer has a record of this
 * member from an earlier bootstrap. If this is the only initial member, the flags list no peers to query. In that case
 * `findEarlyPeers` waits for connections from members that joined the cluster later.
 */
export async function bootstrapNew(
  cluster: InitialCluster,
  calls: PeerCalls,
  findEarlyPeers?: FindEarlyPeers,
): Promise<BootstrapState> {
  const identity = newClusterIdentity(cluster);
  const { selfId, peers } = identity;
  const initialPeers = peers.filter(({ id }) => id !== selfId).map(({ peerUrls }) => peerUrls);
  const earlyPeerUrls = initialPeers.length === 0 && findEarlyPeers ? await findEarlyPeers() : [];
  await rejectSecondBootstrap(identity, [...initialPeers, ...earlyPeerUrls.map((url) => [url])], calls);
  return identity;
}

/**
 * Computes the member ID, the cluster ID and the first log entries. Every member of a new cluster derives the same
 * cluster ID and entries on its own.
 */
export function newClusterIdentity(cluster: InitialCluster): BootstrapState {
  const members = initialMembersWithIds(cluster);
  const self = must(members.find((member) => member.name === cluster.selfName));
  return initialState({ selfId: self.id, clusterId: computeClusterId(members.map(({ id }) => id)) }, members);
}

/** Returns the first log entries of a cluster whose IDs are given. */
export function initialState({ selfId, clusterId }: MemberIdentity, members: readonly RemoteMember[]): BootstrapState {
  const entries = members.map((member, position): Entry => {
    const context = new TextEncoder().encode(memberJson({ ...member, replaces: undefined }));
    const data = encodeConfChange({ id: 0n, type: ConfChangeType.AddNode, nodeId: member.id, context });
    return { type: EntryType.ConfChange, term: 1, index: position + 1, data };
  });
  return {
    selfId,
    clusterId,
    entries,
    hardState: { term: 1, vote: 0n, commit: entries.length },
    peers: members,
  };
}

/** The dependencies for joining a running cluster. */
export interface JoinDependencies {
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly compatibility?: Compatibility | undefined;
  /** Compares URLs that are spelled differently. Without it, such URLs count as different. */
  readonly sameUrls?: SameUrls | undefined;
}

/** Returns the initial state of a member that was added to a running cluster. */
export async function bootstrapExisting(
  cluster: InitialCluster,
  dependencies: JoinDependencies,
): Promise<BootstrapState> {
  const { calls, logger, sameUrls } = dependencies;
  const others = cluster.members.filter((member) => member.name !== cluster.selfName);
  const remote = await membersOfRunningCluster(others, calls, logger);
  const configuredSelf = must(cluster.members.find((member) => member.name === cluster.selfName));
  const self = cluster.expectedIdentity
    ? findExpectedLearner(remote, configuredSelf, cluster.expectedIdentity)
    : await findMemberByFlags(remote, cluster, sameUrls);
  await checkVersions(remote.members, self.id, dependencies);
  if (!cluster.expectedIdentity) await checkSafeToRejoin(self, remote.members, dependencies);
  return {
    selfId: self.id,
    clusterId: remote.clusterId,
    entries: [],
    hardState: { term: 0, vote: 0n, commit: 0 },
    peers: remote.members,
  };
}

/**
 * Finds the member that the cluster lists at this member's peer URLs. Throws unless it has the expected IDs and is a
 * learner that has never run. The cluster and this member got the URLs from the same source, so the URLs are compared
 * as strings, without DNS lookups.
 */
function findExpectedLearner(
  remote: RemoteMembers,
  configuredSelf: InitialMember,
  expected: MemberIdentity,
): RemoteMember {
  const id = hexId(expected.selfId);
  const urls = configuredSelf.peerUrls.join(",");
  if (remote.clusterId !== expected.clusterId) {
    throw new WrongMemberError(
      `refusing to join: the responding cluster has ID ${hexId(remote.clusterId)}, but ` +
        `${hexId(expected.clusterId)} was expected`,
    );
  }
  const self = withoutReplacedVoters(remote.members).find((member) =>
    sameStrings(member.peerUrls, configuredSelf.peerUrls),
  );
  if (!self) {
    throw new BootstrapError(
      `the running cluster has no member with the peer URLs ${urls}: add it as a learner before starting it ` +
        `as ${id}`,
    );
  }
  if (self.id !== expected.selfId) {
    throw new BootstrapError(
      `the member with the peer URLs ${urls} has ID ${hexId(self.id)}, not ${id}: start it with the ID ` +
        "that the cluster lists",
    );
  }
  if (!self.isLearner || self.clientUrls.length > 0) {
    throw new WrongMemberError(
      `member ${id} has run before and has lost its data, so it must not rejoin; replace it with a member ` +
        "that has a new ID",
    );
  }
  return self;
}

/**
 * Finds the member that the running cluster lists at this member's peer URLs. Throws unless the flags list the same
 * members as the cluster.
 */
async function findMemberByFlags(
  remote: RemoteMembers,
  { members: configured, selfName }: InitialCluster,
  sameUrls: SameUrls | undefined,
): Promise<RemoteMember> {
  const clusterMembers = withoutReplacedVoters(remote.members);
  if (clusterMembers.length !== configured.length) {
    throw new BootstrapError(
      `member count is unequal: --initial-cluster lists ${String(configured.length)} members, but the running ` +
        `cluster has ${String(clusterMembers.length)}: add the member first ("etcdctl member add") and list all members`,
    );
  }
  const members = sameUrls ? await withClusterUrls(configured, clusterMembers, sameUrls) : configured;
  const configuredSelf = must(members.find((member) => member.name === selfName));
  const self = clusterMembers.find((member) => sameStrings(member.peerUrls, configuredSelf.peerUrls));
  if (!self) {
    throw new BootstrapError(
      `the running cluster has no member with the peer URLs ${configuredSelf.peerUrls.join(",")}: ` +
        `add the member first ("etcdctl member add"), with exactly these URLs`,
    );
  }
  for (const member of members) {
    if (!remote.members.some((candidate) => sameStrings(candidate.peerUrls, member.peerUrls))) {
      throw new BootstrapError(
        `unmatched member while checking PeerURLs: ${member.name} (${member.peerUrls.join(",")}) is not in the running cluster`,
      );
    }
  }
  return self;
}

/**
 * Returns the configured members. If the cluster lists a member under equivalent URLs that are spelled differently, the
 * result has the cluster's spelling.
 */
async function withClusterUrls(
  configured: readonly InitialMember[],
  clusterMembers: readonly RemoteMember[],
  sameUrls: SameUrls,
): Promise<readonly InitialMember[]> {
  const isListedByCluster = ({ peerUrls }: InitialMember): boolean =>
    clusterMembers.some((clusterMember) => sameStrings(clusterMember.peerUrls, peerUrls));
  const unmatched = clusterMembers.filter(
    (clusterMember) => !configured.some(({ peerUrls }) => sameStrings(clusterMember.peerUrls, peerUrls)),
  );
  const members: InitialMember[] = [];
  for (const member of configured) {
    const matches = isListedByCluster(member)
      ? []
      : await Promise.all(unmatched.map((clusterMember) => sameUrls(clusterMember.peerUrls, member.peerUrls)));
    const [clusterMember] = matches.includes(true) ? unmatched.splice(matches.indexOf(true), 1) : [];
    members.push(clusterMember ? { ...member, peerUrls: clusterMember.peerUrls } : member);
  }
  return members;
}

/**
 * Omits each voter that shares its URLs with a learner. That learner replaces the voter, so a process that starts at
 * those URLs is the learner.
 */
function withoutReplacedVoters(members: readonly RemoteMember[]): readonly RemoteMember[] {
  return members.filter(
    (member) =>
      member.isLearner || !members.some((other) => other.isLearner && sameStrings(other.peerUrls, member.peerUrls)),
  );
}

function initialMembersWithIds(cluster: InitialCluster): readonly RemoteMember[] {
  return cluster.members
    .map(({ name, peerUrls }) => ({
      id: memberId(peerUrls, cluster.token),
      name,
      peerUrls: peerUrls.toSorted(),
      clientUrls: [],
      isLearner: false,
    }))
    .toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

/**
 * Throws if a peer's member list shows that this member has run before or was removed. Such a member must not bootstrap
 * again on an empty disk.
 */
async function rejectSecondBootstrap(
  { selfId, clusterId }: MemberIdentity,
  peers: readonly (readonly string[])[],
  calls: PeerCalls,
): Promise<void> {
  const results = await Promise.allSettled(peers.map((peerUrls) => calls.members(peerUrls, PEER_TIMEOUT_MS)));
  for (const result of results) {
    if (result.status === "rejected") continue;
    const { members } = result.value;
    const listedSelf = members.find((member) => member.id === selfId);
    // If a peer lists any member's client URLs, it has applied the entries that add all initial members. A member that
    // is missing from its list must therefore have been removed.
    if (
      !listedSelf &&
      result.value.clusterId === clusterId &&
      members.some(({ clientUrls }) => clientUrls.length > 0)
    ) {
      throw new BootstrapError(
        `member ${hexId(selfId)} has been permanently removed from the cluster that these flags bootstrapped: ` +
          'add it again ("etcdctl member add") and start it with the flags that the command prints',
      );
    }
    if (listedSelf && listedSelf.clientUrls.length > 0) {
      throw new BootstrapError(
        `member ${hexId(selfId)} has already been bootstrapped: its data directory is empty, but the cluster ` +
          "knows it. Check --data-dir, and that its volume is mounted. If the data is lost, start the member " +
          "with --initial-cluster-state=existing and all members in " +
          "--initial-cluster. If the other members depend on the data that it held, remove it and add it again " +
          '("etcdctl member remove", "etcdctl member add")',
      );
    }
  }
}

/**
 * Throws unless the cluster can tolerate the loss of this member's data. As in etcd, a voter that has run before may
 * rejoin with an empty disk. However, enough other voters to form a majority must first hold everything committed so
 * far.
 */
async function checkSafeToRejoin(
  self: RemoteMember,
  members: readonly RemoteMember[],
  dependencies: JoinDependencies,
): Promise<void> {
  const voters = members.filter((member) => !member.isLearner);
  // With two voters, the other one has every write that was ever acknowledged.
  if (self.clientUrls.length === 0 || self.isLearner || voters.length <= 2) return;
  const others = voters.filter((member) => member.id !== self.id);
  const minCount = Math.floor(voters.length / 2) + 1;
  const readable = await readableMembers(others, { minCount, timeoutMs: JOIN_TIMEOUT_MS }, dependencies);
  if (readable.length >= minCount) return;
  throw new BootstrapError(
    `member ${hexId(self.id)} has run before, and its data directory is empty. Writes that it acknowledged ` +
      `may be missing elsewhere, because only ${String(readable.length)} of the other members can serve ` +
      `reads and ${String(minCount)} are needed. Start the other members first, then this one`,
  );
}

async function membersOfRunningCluster(others: readonly InitialMember[], calls: PeerCalls, logger: Logger) {
  const urls = others.flatMap((member) => member.peerUrls).toSorted();
  if (urls.length === 0) {
    throw new BootstrapError(
      "cannot fetch cluster info from peer urls: --initial-cluster lists only this member. List the running " +
        "members too, or bootstrap a new cluster with --initial-cluster-state=new",
    );
  }
  for (const url of urls) {
    try {
      return await calls.members([url], JOIN_TIMEOUT_MS);
    } catch (error) {
      logger.warn("failed to get cluster response", { address: url, error: String(error) });
    }
  }
  throw new BootstrapError(
    `cannot fetch cluster info from peer urls: none of ${urls.join(",")} responded to /members; check that ` +
      "they are running and reachable from this host",
  );
}

async function checkVersions(
  members: readonly RemoteMember[],
  self: NodeId,
  dependencies: JoinDependencies,
): Promise<void> {
  const { calls, compatibility: { version: ownVersion } = DEFAULT_COMPATIBILITY } = dependencies;
  const others = members.filter((member) => member.id !== self);
  const results = await Promise.allSettled(others.map((member) => calls.version(member.peerUrls, JOIN_TIMEOUT_MS)));
  const own = parsePeerVersion(ownVersion);
  let hasResponse = false;
  for (const result of results) {
    if (result.status === "rejected") continue;
    hasResponse = true;
    const version = result.value.etcdcluster;
    if (version === "not_decided") continue;
    const { major, minor } = parsePeerVersion(version);
    if (major !== own.major || minor > own.minor) {
      throw new BootstrapError(
        `incompatible with current running cluster: its version is ${version}, but this member's is ${ownVersion}; ` +
          "check --compatibility",
      );
    }
  }
  if (!hasResponse && others.length > 0) {
    throw new BootstrapError("incompatible with current running cluster: no member responded to /version");
  }
}
