import type { ClientTls } from "../clients/etcd-client.ts";
import { PolicyVolume } from "../kubernetes/policy-volume.ts";
import { serverBinary } from "./server-binary.ts";
import { startCluster } from "./start-members.ts";
import { tempFolder } from "../harness/temp-folder.ts";

/** Starts a built member with a policy file that has these limits. It stops at the end of the test or fixture. */
export async function limitedMember(limits: readonly object[], tls?: ClientTls) {
  const volume = new PolicyVolume(tempFolder(), { limits });
  const setLimits = (next: readonly object[]): void => volume.write({ limits: next });
  const flags = ["--unsafe-no-fsync", `--policy-file=${volume.path}`, "--bcrypt-cost=4"];
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, flags, ...(tls && { tls }) });
  return { member: cluster.member(0), setLimits };
}
