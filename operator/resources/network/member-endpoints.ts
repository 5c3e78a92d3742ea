import { memberClientUrl, ordinalOfPeerUrl, type ClusterAddress } from "../../types/names.ts";

/** The key of the connection Secret and ConfigMap that lists each member's client URL. */
const KEY = "member-endpoints";

/** What is known of the ordinals of one site's members. */
export interface KnownOrdinals {
  /** The ordinals that the key lists now. */
  readonly published: readonly number[];
  /** The ordinals at which the spec wants a member. A volume with an earlier copy of the data has none. */
  readonly planned: readonly number[];
  /** The ordinals of the voters, or of a standby's members that serve. Empty if the member list is unknown. */
  readonly voters: readonly number[];
}

/**
 * Chooses the members whose URLs are published. A new cluster lists all of its planned members at once, for clients that
 * read the key only at their start. A further member is added once it is a voter, because a learner refuses calls. A
 * member stays until it is neither planned nor a voter, so that a restart, a replacement or a lost quorum changes nothing.
 */
export function ordinalsToPublish({ published, planned, voters }: KnownOrdinals): readonly number[] {
  if (voters.length === 0) return published.length > 0 ? published : planned;
  const remaining = published.filter((ordinal) => planned.includes(ordinal));
  return [...new Set([...remaining, ...voters])].toSorted((a, b) => a - b);
}

/** Returns the entry that lists these members' URLs, separated by commas. */
export function memberEndpointsEntry(
  cluster: ClusterAddress,
  ordinals: readonly number[],
  hasTls: boolean,
): Readonly<Record<string, string>> {
  return { [KEY]: ordinals.map((ordinal) => memberClientUrl(cluster, ordinal, hasTls)).join(",") };
}

/** Returns the ordinals that the data of an existing connection ConfigMap lists. */
export function publishedOrdinals(
  cluster: ClusterAddress,
  data: Readonly<Record<string, string>> | undefined,
): readonly number[] {
  // A member's client URL has the host of its peer URL.
  return (data?.[KEY] ?? "").split(",").flatMap((url) => ordinalOfPeerUrl(cluster, url) ?? []);
}
