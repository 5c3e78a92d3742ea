import type { Cluster } from "#/test/support/members/cluster.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { fillDisk, removeFiller, mount } from "./small-disk.ts";

const DISK_MIB = 100;

/**
 * Checks that a member restarts on a disk that another program has filled, using the space that it reserved for itself.
 */
export async function checkRestartOnFullDisk(cluster: Cluster, verdicts: Verdicts): Promise<void> {
  const label = "a start on a disk that others have filled";
  const member = cluster.member(0);
  mount(member, DISK_MIB);
  await cluster.start();
  await member.client.put("before", "value");
  fillDisk(member, 0);
  await member.kill();
  fillDisk(member, 0);
  await cluster.start();
  await member.client.put("after", "value");
  verdicts.check(member.isRunning, `${label}: the member starts and accepts writes`);
  removeFiller(member);
}
