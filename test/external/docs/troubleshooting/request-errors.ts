import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { shell, type Reader } from "./reader.ts";

const putBytes = (count: number) => `head -c ${count} /dev/zero | etcdctl put large`;

const leaseCounters = (expired: number, revoked: number) =>
  new RegExp(`^(?=[^]*lease_expired_total ${expired}\n)(?=[^]*lease_revoked_total ${revoked}\n)`);
const loseLease = (ttl: number, action: string) =>
  `LEASE=$(etcdctl lease grant ${ttl} | cut -d' ' -f2); ${action}; etcdctl put --lease $LEASE key value`;

/** Sends requests that one healthy member refuses, or is slow to serve. */
export async function provokeRequestErrors(reader: Reader): Promise<void> {
  const flags = ["--quota-backend-bytes=16000000", "--warning-apply-duration=1ms"];
  const member = (await reader.start({ size: 1, flags })).member(0);
  const provoke = async (heading: string, commands: string, cause: RegExp) =>
    reader.lookUp(heading, member, { seen: await shell(member, commands), cause });

  await provoke("etcdserver: request is too large", putBytes(1_600_000), /"max-request-bytes":1572864/);

  const revoke = "etcdctl lease revoke $LEASE";
  const expire = "until etcdctl lease list | grep -q 'found 0'; do sleep 0.5; done";
  await provoke("etcdserver: requested lease not found", loseLease(60, revoke), leaseCounters(0, 1));
  await provoke("etcdserver: requested lease not found", loseLease(1, expire), leaseCounters(1, 2));

  await provoke(
    "etcdserver: mvcc: required revision has been compacted",
    "etcdctl put key 1; etcdctl put key 2; etcdctl compact 3; etcdctl get key --rev 2",
    /^(?=[^]*compact_revision 3\n)(?=[^]*"Compact".* 1\n)/,
  );

  await fillKeys(member.client, 5000);
  // top keeps one slow call of each second, so the list must not share its second with the writes.
  await shell(member, "sleep 2; etcdctl get --prefix filled/ > /dev/null");
  await reader.lookUp("apply request took too long", member, {
    seen: readFileSync(member.logPath, "utf8"),
    cause: /^Range filled\/ /m,
  });

  await provoke(
    "etcdserver: mvcc: database space exceeded",
    `while ${putBytes(1_000_000)}; do :; done`,
    /^(?=[^]*in_use_in_bytes 1\.?[56])(?=[^]*quota_backend_bytes 1\.?6)(?=[^]*memory_alarm 0)/,
  );
}

/** Delays the disk writes of a sole member beyond the request timeout. */
export async function provokeSlowDisk(reader: Reader): Promise<void> {
  const member = (await reader.start({ size: 1 })).member(0);
  const delay = ["-e", "trace=pwrite64", "-e", "inject=pwrite64:delay_exit=10s"];
  const strace = spawn("strace", ["-f", "-o", "/dev/null", ...delay, "-p", String(member.pid)]);
  atEnd(() => strace.kill());
  // strace reports that it has attached.
  await once(strace.stderr, "data");
  const seen = await shell(member, "etcdctl --command-timeout=30s put key value");
  strace.kill();
  await member.client.put("key", "value", 60_000);
  await reader.lookUp("etcdserver: request timed out", member, {
    seen,
    cause: /^Main cause: m0 has a slow disk[^]*^Put key \(failed\) .* disk [\d,]{5} ms/m,
  });
}
