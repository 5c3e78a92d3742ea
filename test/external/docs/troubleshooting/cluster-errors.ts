import { readFileSync, rmSync } from "node:fs";
import { MAX_QUEUED_PROPOSALS } from "#/server/member/tasks/proposals.ts";
import { details } from "#/test/support/clients/etcd-client.ts";
import { agreedLeader, transferLeadership } from "#/test/support/members/leadership.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { DEADLINE } from "./access-errors.ts";
import { shell, type Reader } from "./reader.ts";

/** Lets one leader transfer overtake another, and then pauses the leader. */
export async function provokeElections(reader: Reader): Promise<void> {
  const { members } = await reader.start({ size: 3 });
  const leader = await agreedLeader(members);
  const [absent, successor] = members.filter((member) => member !== leader);
  const absentId = (await absent.client.status()).header!.memberId.toString(16);
  await absent.kill();
  const overtaken = shell(leader, `etcdctl --command-timeout=30s move-leader ${absentId}`);
  await waitUntil("the first transfer has begun", async () =>
    /started_total\{grpc_method="MoveLeader".* 1$/m.exec(await shell(leader, 'curl -s "$URL/metrics"'))?.at(0),
  );
  await transferLeadership(leader, successor);
  const seen = await overtaken;

  absent.start();
  const paused = await agreedLeader(members);
  paused.signal("SIGSTOP");
  await agreedLeader(members.filter((member) => member !== paused));
  paused.signal("SIGCONT");
  await agreedLeader(members);
  await reader.lookUp("etcdserver: leader changed", paused, {
    seen,
    // A member that resumes may hear of the new leader before its timer notices the pause.
    cause: /^(?=[^]*process pause detected)[^]*elected leader/,
  });
}

/** Stops one member of three, and then a second. */
export async function provokeQuorumErrors(reader: Reader): Promise<void> {
  const { members } = await reader.start({ size: 3 });
  const [survivor, second, first] = members;
  await first.stop();
  await agreedLeader([survivor, second]);
  await reader.lookUp("etcdserver: unhealthy cluster", survivor, {
    seen: await shell(survivor, `etcdctl member add m3 --peer-urls=${first.clientUrl}`),
    cause: new RegExp(`${first.clientUrl} is unhealthy`),
  });

  await second.stop();
  await reader.lookUp("etcdserver: request timed out", survivor, {
    seen: await survivor.client.put("key", "value", 30_000).then(() => "", details),
    cause: /does not respond[^]*has no leader/,
  });
  await reader.lookUp("etcdserver: no leader", survivor, {
    seen: await shell(survivor, "etcdctl endpoint status"),
    cause: /ECONNREFUSED/,
  });

  await reader.lookUp(DEADLINE, survivor, {
    seen: await shell(survivor, "etcdctl get key"),
    cause: /this member is impaired/,
  });

  const writes = Array.from({ length: MAX_QUEUED_PROPOSALS + 1000 }, () =>
    survivor.client.put("key", "value", 60_000).then(() => "", details),
  );
  await reader.lookUp("etcdserver: too many requests", survivor, {
    seen: [...new Set(await Promise.all(writes))].join("\n"),
    cause: /does not respond[^]*has no leader/,
  });
}

/** Starts a member without its data, first with its own cluster's flags and then with another token. */
export async function provokeBootstrapErrors(reader: Reader): Promise<void> {
  const { members } = await reader.start({ size: 3 });
  const [intact, , emptied] = members;
  await agreedLeader(members);
  await emptied.stop();
  emptied.start(`--data-dir=${emptied.dataDir}-mistyped`);
  await emptied.ended();
  await reader.lookUp("member has already been bootstrapped", emptied, {
    seen: emptied.lastLog(1),
    cause: /\/data"\n.*\/data-mistyped"/,
  });

  rmSync(emptied.dataDir, { recursive: true });
  emptied.start("--initial-cluster-token=another");
  await intact.logged("rejected request of remote peer");
  await reader.lookUp("cluster ID mismatch", intact, {
    seen: readFileSync(intact.logPath, "utf8"),
    cause: new RegExp(`"remote-peer-urls":"${emptied.peerUrl}"`),
  });
}
