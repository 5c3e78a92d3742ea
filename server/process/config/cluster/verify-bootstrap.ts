import type { Config } from "../config.ts";
import { formatInitialCluster } from "./initial-cluster.ts";
import type { InitialMember } from "./initial-cluster.ts";
import type { ServerUrl } from "../values/server-url.ts";

/**
 * Checks whether two lists of URLs refer to the same addresses, even if they are spelled differently. This may need DNS
 * lookups.
 */
type UrlComparator = (a: readonly string[], b: readonly string[]) => Promise<boolean>;

/** The part of the configuration that describes a cluster's initial members. */
export type BootstrapConfig = Pick<
  Config,
  "name" | "initialCluster" | "initialAdvertisePeerUrls" | "initialClusterState"
>;

/**
 * Returns the reason why this member cannot bootstrap or join the configured cluster, or undefined if it can. Call this
 * only while the data directory is empty. Once the member has data, its Raft log determines the membership, and the
 * flags may be out of date.
 */
export async function verifyBootstrap(config: BootstrapConfig, sameUrls: UrlComparator): Promise<string | undefined> {
  const localMember = config.initialCluster.find((member) => member.name === config.name);
  if (localMember === undefined) {
    return `couldn't find local name ${JSON.stringify(config.name)} in the initial cluster configuration`;
  }
  const mismatch =
    config.initialClusterState === "new" ? await validateAdvertisedPeerUrls(config, localMember, sameUrls) : undefined;
  if (mismatch !== undefined) return mismatch;
  return hasDuplicateUrl(config.initialCluster)
    ? `initial cluster ${formatInitialCluster(config.initialCluster)} has duplicate url`
    : undefined;
}

async function validateAdvertisedPeerUrls(
  config: BootstrapConfig,
  localMember: InitialMember,
  sameUrls: UrlComparator,
): Promise<string | undefined> {
  const advertised = config.initialAdvertisePeerUrls;
  if (await sameUrls(urlStrings(localMember.peerUrls), urlStrings(advertised))) return undefined;
  const unadvertised = missingUrls(localMember.peerUrls, advertised);
  if (unadvertised.length > 0) {
    const pairs = unadvertised.map((url) => `${config.name}=${url}`).join(",");
    return `--initial-cluster has ${pairs} but missing from --initial-advertise-peer-urls=${urlStrings(advertised).join(",")}`;
  }
  const unlisted = missingUrls(advertised, localMember.peerUrls);
  if (unlisted.length === 0) return undefined;
  return (
    `--initial-advertise-peer-urls has ${unlisted.join(",")} but missing from ` +
    `--initial-cluster=${formatInitialCluster(config.initialCluster)}`
  );
}

function missingUrls(expected: readonly ServerUrl[], actual: readonly ServerUrl[]): readonly string[] {
  const known = new Set(urlStrings(actual));
  return urlStrings(expected).filter((url) => !known.has(url));
}

function hasDuplicateUrl(members: readonly InitialMember[]): boolean {
  const allUrls = members.flatMap((member) => member.peerUrls.map((url) => url.text));
  return new Set(allUrls).size < allUrls.length;
}

function urlStrings(urls: readonly ServerUrl[]): readonly string[] {
  return urls.map((url) => url.text);
}
