import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";

const QUOTA_BYTES = 8 * 1024 ** 3;

/** A server, and the contents of its policy file if it has one. */
export interface PolicyContender extends Contender {
  readonly policy?: object;
}

/** Starts a cluster of one member, which is removed with `cleanUp`. */
export async function startMember(server: PolicyContender, cleanUp: AsyncDisposableStack): Promise<ClusterMember> {
  const flags = [...server.flags];
  if (server.policy) {
    const path = join(scratchFolder(cleanUp), "policy.json");
    writeFileSync(path, JSON.stringify(server.policy));
    flags.push(`--policy-file=${path}`);
  }
  return (await startCluster({ ...server, flags }, { size: 1, quotaBytes: QUOTA_BYTES }, cleanUp)).member(0);
}
