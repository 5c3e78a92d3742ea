import { posix } from "node:path";

/** The key prefix under which etcd's v3 discovery registers clusters that are being bootstrapped. */
const PREFIX = "/_etcd/registry";

/** The keys of one cluster in the registry. */
export interface RegistryKeys {
  /** The key that holds the expected number of members. */
  readonly size: string;
  /** The common prefix of all member keys. */
  readonly members: string;
  /** This member's key. */
  readonly self: string;
}

/** A member's entry in the registry. */
export interface RegisteredMember {
  readonly key: string;
  /** The member's name and peer URLs, in the format of `--initial-cluster`. */
  readonly peers: string;
  readonly createRevision: bigint;
}

/** Returns the registry keys for a discovery token and a member ID. */
export function registryKeys(token: string, memberId: bigint): RegistryKeys {
  const cluster = posix.join(PREFIX, token);
  const members = posix.join(cluster, "members");
  return {
    size: posix.join(cluster, "_config/size"),
    members,
    self: posix.join(members, memberId.toString(16)),
  };
}

/** Parses the expected number of members. Returns undefined if the text is not a positive integer. */
export function parseClusterSize(text: string): number | undefined {
  const size = /^\+?\d+$/.test(text) ? Number(text) : 0;
  return size > 0 && Number.isSafeInteger(size) ? size : undefined;
}

/**
 * Returns the valid member entries in order of registration. The order matters because only the earliest members join
 * the cluster if too many register.
 */
export function sortByRegistration(entries: readonly RegisteredMember[]): readonly RegisteredMember[] {
  const members = entries.filter(({ peers }) => peers.includes("="));
  return members.toSorted((a, b) => Number(a.createRevision - b.createRevision));
}

/**
 * Checks whether other members have already taken all places in the cluster. `members` must be in order of
 * registration.
 */
export function isClusterFull(members: readonly { readonly key: string }[], self: string, size: number): boolean {
  const position = members.findIndex(({ key }) => key === self);
  return (position < 0 ? members.length : position) >= size;
}

/** Formats the initial members as a value of `--initial-cluster`. */
export function initialClusterText(members: readonly RegisteredMember[], size: number): string {
  return members
    .slice(0, size)
    .map(({ peers }) => peers)
    .join(",");
}
