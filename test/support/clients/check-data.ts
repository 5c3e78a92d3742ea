import type { Verdicts } from "../harness/verdicts.ts";
import type { Cluster } from "../members/cluster.ts";
import type { EtcdClient } from "./etcd-client.ts";
import { hashAgreement, hashText } from "./hash-agreement.ts";
import type { WriteLoad } from "./write-load.ts";

/** Checks that the leader has every acknowledged write, and that the members agree. `prefix` begins both results. */
export async function checkData(verdicts: Verdicts, cluster: Cluster, load: WriteLoad, prefix = ""): Promise<boolean> {
  const isLossless = await checkNoWriteLost(verdicts, (await cluster.leader()).client, load, prefix);
  const agreement = await hashAgreement(cluster.members);
  return verdicts.check(agreement.isEqual, `${prefix}HashKV is equal everywhere ${hashText(agreement)}`) && isLossless;
}

/** Checks that writes were acknowledged, and that the client reads each of them. */
export async function checkNoWriteLost(
  verdicts: Verdicts,
  client: EtcdClient,
  load: WriteLoad,
  prefix = "",
): Promise<boolean> {
  const { acknowledged, lost, wrong } = await load.verify(client);
  const counts = `${String(lost.length)} lost, ${String(wrong.length)} wrong of ${String(acknowledged)}`;
  return verdicts.check(
    acknowledged > 0 && lost.length + wrong.length === 0,
    `${prefix}no acknowledged write was lost: ${counts}`,
  );
}
