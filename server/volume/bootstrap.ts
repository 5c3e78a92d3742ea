import { DEFAULT_COMPATIBILITY, type Compatibility } from "../base/compatibility.ts";
import { ExplainedError } from "../base/explained-error.ts";
import { must } from "../base/assert.ts";
import { hexId, type ClusterId, type NodeId } from "../base/ids.ts";
import { memberJson } from "../cluster/member-json.ts";
import type { Clock } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";
import type { PeerCalls, RemoteMember, RemoteMembers } from "../ports/network.ts";
import { encodeConfChange } from "../proto/raft-codec-confchange.ts";
import { ConfChangeType, EntryType, type Entry, type HardState } from "../proto/raft-message.ts";
import { clusterIdOf, memberId } from "./member-id.ts";
import { readableMembers } from "./readable-members.ts";
import { sameTexts, type SameUrls } from "./same-urls.ts";

/** How long one peer may take to say whether it knows us. */
const PEER_TIMEOUT_MS = 1000;
/** How long a running cluster's member may take to list its members. */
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
  /** Who this member has to be if it joins a running cluster; undefined: whoever the cluster has at its peer URLs. */
  readonly joinsAs?: MemberIdentity | undefined;
}

/** A member, and the cluster that it is one of. */
export interface MemberIdentity {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
}

/** Who a fresh member is, and what its log begins with. */
export interface Identity extends MemberIdentity {
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  /** The members as known before any entry is applied: whom to talk to first. */
  readonly peers: readonly RemoteMember[];
}

/** A start that must not happen; its message says why. */
export class BootstrapError extends ExplainedError {
  override readonly name = "BootstrapError";
}

/** A start as the wrong member, or in the wrong cluster: trying again does not help. */
export class WrongMemberError extends BootstrapError {}

/** Listens for members that miss this one, and resolves with their peer URLs. */
export type EarlyCallers = () => Promise<readonly string[]>;

/**
 * The identity of a member of a new cluster, once no peer says that it was born before. The flags of a lone founder name
 * nobody to ask: members that joined it later are known by their calls.
 */
export async function bootstrapNew(
  cluster: InitialCluster,
  calls: PeerCalls,
  earlyPeers?: EarlyCallers,
): Promise<Identity> {
  const identity = newClusterIdentity(cluster);
  const { selfId, peers } = identity;
  const founders = peers.filter(({ id }) => id !== selfId).map(({ peerUrls }) => peerUrls);
  const callers = founders.length === 0 && earlyPeers ? await earlyPeers() : [];
  await refuseSecondBirth(identity, [...founders, ...callers.map((url) => [url])], calls);
  return identity;
}

/** What each member of a new cluster finds out by itself: its id, the cluster's, and the same first entries. */
export function newClusterIdentity(cluster: InitialCluster): Identity {
  const members = withIds(cluster);
  const self = must(members.find((member) => member.name === cluster.selfName));
  const ids = members.map((member) => member.id);
  const entries = members.map((member, position): Entry => {
    const context = new TextEncoder().encode(memberJson({ ...member, replaces: undefined }));
    const data = encodeConfChange({ id: 0n, type: ConfChangeType.AddNode, nodeId: member.id, context });
    return { type: EntryType.ConfChange, term: 1, index: position + 1, data };
  });
  return {
    selfId: self.id,
    clusterId: clusterIdOf(ids),
    entries,
    hardState: { term: 1, vote: 0n, commit: entries.length },
    peers: members,
  };
}

/** Whom a member that joins a running cluster asks, and how it knows its URLs there. */
export interface JoinWorld {
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly compatibility?: Compatibility | undefined;
  /** Asked where the texts of URLs differ; without it they are different. */
  readonly sameUrls?: SameUrls | undefined;
}

/** The identity of a member that was added to a running cluster. */
export async function bootstrapExisting(cluster: InitialCluster, world: JoinWorld): Promise<Identity> {
  const { calls, logger, sameUrls } = world;
  const others = cluster.members.filter((member) => member.name !== cluster.selfName);
  const remote = await membersOfRunningCluster(others, calls, logger);
  const wanted = must(cluster.members.find((member) => member.name === cluster.selfName));
  const self = cluster.joinsAs
    ? announcedLearner(remote, wanted, cluster.joinsAs)
    : await memberByFlags(remote, cluster, sameUrls);
  await checkVersions(remote.members, self.id, world);
  if (!cluster.joinsAs) await refuseNeededDisk(self, remote.members, world);
  return {
    selfId: self.id,
    clusterId: remote.clusterId,
    entries: [],
    hardState: { term: 0, vote: 0n, commit: 0 },
    peers: remote.members,
  };
}

/**
 * The member that whoever added it has told us to be: a learner that has never run, at our peer URLs. Both sides have these
 * from whoever added it, so they are the same letter for letter, and no name is asked for.
 */
function announcedLearner(remote: RemoteMembers, wanted: InitialMember, announced: MemberIdentity): RemoteMember {
  const id = hexId(announced.selfId);
  const urls = wanted.peerUrls.join(",");
  if (remote.clusterId !== announced.clusterId) {
    throw new WrongMemberError(
      `refusing to join: the responding cluster has ID ${hexId(remote.clusterId)}, but ` +
        `${hexId(announced.clusterId)} was expected`,
    );
  }
  const self = onePerPlace(remote.members).find((member) => sameTexts(member.peerUrls, wanted.peerUrls));
  if (!self) {
    throw new BootstrapError(
      `the running cluster has no member with the peer URLs ${urls}: add it as a learner before starting it ` +
        `as ${id}`,
    );
  }
  if (self.id !== announced.selfId) {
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

/** The member that the running cluster has at our peer URLs, if the flags name the same members as it does. */
async function memberByFlags(
  remote: RemoteMembers,
  { members: named, selfName }: InitialCluster,
  sameUrls: SameUrls | undefined,
): Promise<RemoteMember> {
  const places = onePerPlace(remote.members);
  if (places.length !== named.length) {
    throw new BootstrapError(
      `member count is unequal: --initial-cluster lists ${String(named.length)} members, but the running ` +
        `cluster has ${String(places.length)}: add the member first ("etcdctl member add") and list all members`,
    );
  }
  const members = sameUrls ? await asTheClusterWrites(named, places, sameUrls) : named;
  const wanted = must(members.find((member) => member.name === selfName));
  const self = places.find((member) => sameTexts(member.peerUrls, wanted.peerUrls));
  if (!self) {
    throw new BootstrapError(
      `the running cluster has no member with the peer URLs ${wanted.peerUrls.join(",")}: ` +
        `add the member first ("etcdctl member add"), with exactly these URLs`,
    );
  }
  for (const member of members) {
    if (!remote.members.some((candidate) => sameTexts(candidate.peerUrls, member.peerUrls))) {
      throw new BootstrapError(
        `unmatched member while checking PeerURLs: ${member.name} (${member.peerUrls.join(",")}) is not in the running cluster`,
      );
    }
  }
  return self;
}

/** The named members with the URLs that the cluster has for them, where it writes them otherwise. */
async function asTheClusterWrites(
  named: readonly InitialMember[],
  places: readonly RemoteMember[],
  sameUrls: SameUrls,
): Promise<readonly InitialMember[]> {
  const isKnown = ({ peerUrls }: InitialMember): boolean => places.some((place) => sameTexts(place.peerUrls, peerUrls));
  const free = places.filter((place) => !named.some(({ peerUrls }) => sameTexts(place.peerUrls, peerUrls)));
  const members: InitialMember[] = [];
  for (const member of named) {
    const fits = isKnown(member)
      ? []
      : await Promise.all(free.map((place) => sameUrls(place.peerUrls, member.peerUrls)));
    const [place] = fits.includes(true) ? free.splice(fits.indexOf(true), 1) : [];
    members.push(place ? { ...member, peerUrls: place.peerUrls } : member);
  }
  return members;
}

/** A learner may have the URLs of the voter that it replaces: whoever starts there now is the learner. */
function onePerPlace(members: readonly RemoteMember[]): readonly RemoteMember[] {
  return members.filter(
    (member) =>
      member.isLearner || !members.some((other) => other.isLearner && sameTexts(other.peerUrls, member.peerUrls)),
  );
}

function withIds(cluster: InitialCluster): readonly RemoteMember[] {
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

/** A member that the others have seen alive once must not begin again with an empty disk. */
async function refuseSecondBirth(
  { selfId, clusterId }: MemberIdentity,
  peers: readonly (readonly string[])[],
  calls: PeerCalls,
): Promise<void> {
  const answers = await Promise.allSettled(peers.map((peerUrls) => calls.members(peerUrls, PEER_TIMEOUT_MS)));
  for (const answer of answers) {
    if (answer.status === "rejected") continue;
    const { members } = answer.value;
    const known = members.find((member) => member.id === selfId);
    // A peer that knows somebody's client URLs has applied all founders.
    if (!known && answer.value.clusterId === clusterId && members.some(({ clientUrls }) => clientUrls.length > 0)) {
      throw new BootstrapError(
        `member ${hexId(selfId)} has been permanently removed from the cluster that these flags bootstrapped: ` +
          'add it again ("etcdctl member add") and start it with the flags that the command prints',
      );
    }
    if (known && known.clientUrls.length > 0) {
      throw new BootstrapError(
        `member ${hexId(selfId)} has already been bootstrapped: its data directory is empty, but the cluster ` +
          "knows it. To rejoin, start it with --initial-cluster-state=existing and all members in " +
          "--initial-cluster. If the other members depend on the data that it held, remove it and add it again " +
          '("etcdctl member remove", "etcdctl member add")',
      );
    }
  }
}

/**
 * A voter that has run before may come back with an empty disk, as etcd's do, once nobody needs what it held: what was committed until
 * now is on a majority without it.
 */
async function refuseNeededDisk(self: RemoteMember, members: readonly RemoteMember[], world: JoinWorld): Promise<void> {
  const voters = members.filter((member) => !member.isLearner);
  // The other one of two has everything that was ever acknowledged.
  if (self.clientUrls.length === 0 || self.isLearner || voters.length <= 2) return;
  const others = voters.filter((member) => member.id !== self.id);
  const wanted = Math.floor(voters.length / 2) + 1;
  const readable = await readableMembers(others, { wanted, timeoutMs: JOIN_TIMEOUT_MS }, world);
  if (readable.length >= wanted) return;
  throw new BootstrapError(
    `member ${hexId(self.id)} has run before, and its data directory is empty. Writes that it acknowledged ` +
      `may be missing elsewhere, because only ${String(readable.length)} of the other members can serve ` +
      `reads and ${String(wanted)} are needed. Start the other members first, then this one`,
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

async function checkVersions(members: readonly RemoteMember[], self: NodeId, world: JoinWorld): Promise<void> {
  const { calls, compatibility: { version: own } = DEFAULT_COMPATIBILITY } = world;
  const others = members.filter((member) => member.id !== self);
  const answers = await Promise.allSettled(others.map((member) => calls.version(member.peerUrls, JOIN_TIMEOUT_MS)));
  const [ownMajor, ownMinor] = majorMinor(own);
  let hasAnswer = false;
  for (const answer of answers) {
    if (answer.status === "rejected") continue;
    hasAnswer = true;
    const version = answer.value.etcdcluster;
    if (version === "not_decided") continue;
    const [major, minor] = majorMinor(version);
    if (major !== ownMajor || minor > ownMinor) {
      throw new BootstrapError(
        `incompatible with current running cluster: its version is ${version}, but this member's is ${own}; ` +
          "check --compatibility",
      );
    }
  }
  if (!hasAnswer && others.length > 0) {
    throw new BootstrapError("incompatible with current running cluster: no member responded to /version");
  }
}

function majorMinor(version: string): readonly [number, number] {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return [major, minor];
}
