import { deepStrictEqual } from "node:assert";
import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ClusterMember, freeAddresses, initialClusterFlag } from "../../support/members/cluster.ts";
import { etcdutl } from "../shared/etcdutl.ts";
import type { Load } from "./feature.ts";
import { programLoad } from "./program-load.ts";
import type { Testbed } from "./testbed.ts";

/** Restores the server's own snapshot. A member must then serve all keys from the result. */
export async function restoreLoad(testbed: Testbed): Promise<Load> {
  const { file } = await testbed.snapshot();
  const addresses = await freeAddresses("restored");
  const folder = join(testbed.folder, "restored");
  const flags = [`--name=${addresses.name}`, `--initial-advertise-peer-urls=${addresses.peerUrl}`];
  const restore = ["snapshot", "restore", file, `--data-dir=${join(folder, "data")}`];
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  return programLoad(testbed, {
    command: [...etcdutl(testbed.server.binary), ...restore, ...flags, initialClusterFlag([addresses])],
    before: remove,
    verify: async () => {
      const member = ClusterMember.withEtcdFlags({ ...addresses, folder, server: testbed.server.binary.command });
      try {
        member.start("--heartbeat-interval=10", "--election-timeout=100");
        await member.ready();
        return await testbed.driver.run(`serves ${member.clientUrl}`);
      } finally {
        await member.discard();
        remove();
      }
    },
  });
}

/** The status's hash covers the member's ID too, so only the other fields can be checked. */
export async function statusLoad(testbed: Testbed): Promise<Load> {
  const { file, revision } = await testbed.snapshot();
  return programLoad(testbed, {
    command: [...etcdutl(testbed.server.binary), "snapshot", "status", file, "--write-out=json"],
    check: (output) => {
      const status = JSON.parse(output) as { readonly revision: number; readonly totalKey: number };
      deepStrictEqual([status.revision, status.totalKey], [revision, testbed.keys]);
    },
  });
}

/** The hash must equal that of the member, and therefore that of etcd. */
export async function hashLoad(testbed: Testbed): Promise<Load> {
  const { file, hash } = await testbed.snapshot();
  // etcd's hashkv writes to the file, which could then not be restored.
  const copy = join(testbed.folder, "hashed.db");
  copyFileSync(file, copy);
  return programLoad(testbed, {
    command: [...etcdutl(testbed.server.binary), "hashkv", copy, "--write-out=json"],
    check: (output) => deepStrictEqual((JSON.parse(output) as { readonly hash: number }).hash, hash),
    verify: () => Promise.resolve({ answer: hash }),
  });
}
