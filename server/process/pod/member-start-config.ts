import type { Config } from "../config/config.ts";
import type { InitialMember } from "../config/cluster/initial-cluster.ts";
import { accepted, type Parsed } from "../config/parsed.ts";
import { parseServerUrls } from "../config/values/server-url.ts";
import type { OwnerFile } from "../../member/data-dir/permits/owner-file.ts";
import type { Permit } from "../../member/data-dir/permits/permit.ts";

/**
 * Derives a member's start configuration from the volume's owner file. That file holds the permit, which is the
 * operator's permission to start the member.
 *
 * The member bootstraps a cluster only if the permit's mode is New and the member has never started. In all other
 * cases, a member without a WAL must join the existing cluster with its recorded identity, or fail.
 */
export function memberStartConfig(config: Config, { state, permit }: OwnerFile): Parsed<Config> {
  const initialCluster = parsePermitCluster(permit);
  if (!initialCluster.ok) return initialCluster;
  return accepted({
    ...config,
    initialCluster: initialCluster.value,
    initialAdvertisePeerUrls:
      initialCluster.value.find(({ name }) => name === config.name)?.peerUrls ?? config.initialAdvertisePeerUrls,
    initialClusterToken: permit.token,
    initialClusterState: state === "granted" && permit.mode === "New" ? "new" : "existing",
  });
}

function parsePermitCluster({ initialCluster }: Permit): Parsed<readonly InitialMember[]> {
  const members: InitialMember[] = [];
  for (const { name, peerUrls } of initialCluster) {
    const urls = parseServerUrls(peerUrls.join(","));
    if (!urls.ok) return urls;
    members.push({ name, peerUrls: urls.value });
  }
  return accepted(members);
}
