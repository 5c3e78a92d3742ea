import { deepStrictEqual } from "node:assert";
import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ClusterMember, freeAddresses } from "#/test/support/members/cluster.ts";
import type { Figures } from "../shared/driver.ts";
import { etcdutl } from "../shared/server-tools.ts";
import type { Load } from "./feature.ts";
import { programLoad } from "./program-load.ts";
import type { Testbed } from "./testbed.ts";

/** Restores the server's own snapshot. */
export async function restoreLoad(testbed: Testbed): Promise<Load> {
  const { file } = await testbed.snapshot();
  const folder = join(testbed.folder, "restored");
  return programLoad(testbed, {
    command: [...etcdutl(testbed.server.binary), "snapshot", "restore", file, `--data-dir=${join(folder, "data")}`],
    before: () => rmSync(folder, { recursive: true, force: true }),
    verify: () => checkRestored(testbed, folder),
  });
}

/** Starts a member on the data directory `data` in a folder, and checks that it serves all keys and their history. */
export async function checkRestored({ server, driver }: Testbed, folder: string): Promise<Figures> {
  const member = ClusterMember.withEtcdFlags({
    ...(await freeAddresses("restored")),
    folder,
    server: server.binary.command,
  });
  try {
    member.start("--heartbeat-interval=10", "--election-timeout=100");
    await member.ready();
    return await driver.run(`serves ${member.clientUrl}`);
  } finally {
    await member.discard();
  }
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
