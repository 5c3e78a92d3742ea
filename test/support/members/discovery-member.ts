import type { ClusterMember } from "./cluster.ts";
import { serverBinary } from "./server-binary.ts";
import { createCluster } from "./start-members.ts";

export interface DiscoveryMemberOptions {
  /** A server name that `serverBinary` accepts. */
  readonly server: string;
  readonly name: string;
  readonly flags: readonly string[];
  /** A prefix for the server's command. */
  readonly wrapper?: readonly string[];
}

/**
 * Creates a Kvorum or etcd member without starting it. Only the given flags determine its initial cluster or its
 * discovery service.
 */
export async function createDiscoveryMember({
  server,
  name,
  flags,
  wrapper = [],
}: DiscoveryMemberOptions): Promise<ClusterMember> {
  const cluster = await createCluster({
    binary: serverBinary(server),
    size: 1,
    // Later flags override earlier ones.
    flags: ["--initial-cluster=", `--name=${name}`, ...flags],
    wrapper: () => wrapper,
  });
  return cluster.member(0);
}
