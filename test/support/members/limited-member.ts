import { Cluster } from "./cluster.ts";
import type { ClientTls } from "../clients/etcd-client.ts";
import { atEnd } from "../harness/lifetime.ts";
import { PolicyVolume } from "../kubernetes/policy-volume.ts";
import { serverBinary } from "./server-binary.ts";
import { tempFolder } from "../harness/temp-folder.ts";

/** Starts a built member with a policy file that has these limits. It stops at the end of the test or fixture. */
export async function limitedMember(limits: readonly object[], tls?: ClientTls) {
  const volume = new PolicyVolume(tempFolder(), { limits });
  const setLimits = (next: readonly object[]): void => volume.write({ limits: next });
  const flags = ["--unsafe-no-fsync", `--policy-file=${volume.path}`, "--bcrypt-cost=4"];
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1, flags, ...(tls && { tls }) });
  atEnd(() => cluster.destroy());
  await cluster.start();
  return { member: cluster.member(0), setLimits };
}
