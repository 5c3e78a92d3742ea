import { summarizeActivity, type ActivitySummary } from "../../../server/cli/top/activity-summary.ts";
import { readReport, refusals, type MemberAnswer } from "../../../server/cli/top/read-report.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { readCertificate, type AccessFlags } from "../members/client-access.ts";
import { etcdClient } from "../members/etcd-client.ts";
import type { MemberPod, Session } from "../session.ts";

const REPORT_TIMEOUT_MS = 10_000;

/**
 * Asks every member for its last minute, including those that are not ready. If none reports, it prints the reason and
 * returns undefined.
 */
export async function readActivity(
  session: Session,
  cluster: EtcdCluster,
  flags: AccessFlags,
  rows: number,
): Promise<ActivitySummary | undefined> {
  // A wrong flag must fail the command, and not count as a member's silence.
  await readCertificate(session, cluster, flags);
  const pods = await session.pods(cluster.metadata.name);
  const members = pods.filter(({ metadata }) => flags.member === undefined || metadata.name === flags.member);
  const asked: Promise<MemberAnswer>[] = [];
  for (const pod of members) {
    asked.push(askMember(session, cluster, flags, pod));
    // Each kubectl process logs in separately, and the user can respond to only one prompt at a time.
    if (session.isLoginInteractive) await Promise.all(asked);
  }
  const answers = await Promise.all(asked);
  const failed = answers.filter((answer) => "failure" in answer);
  if (failed.length < answers.length) {
    for (const refusal of refusals(answers)) session.printNote(`warning: ${refusal}`);
    return summarizeActivity(answers, rows);
  }
  const reason = failed.some(({ kind }) => kind === "denied")
    ? "pass --as-root"
    : (refusals(answers)[0] ?? failed[0]?.failure);
  if (reason !== undefined)
    session.printNote(`warning: cannot show the waits, the clients and the slowest calls: ${reason}`);
  return undefined;
}

async function askMember(
  session: Session,
  cluster: EtcdCluster,
  flags: AccessFlags,
  { metadata: { name: member, deletionTimestamp }, status }: MemberPod,
): Promise<MemberAnswer> {
  const advice = `"kubectl kvorum status ${cluster.metadata.name}"`;
  const phase = deletionTimestamp ? "Terminating" : (status?.phase ?? "Pending");
  if (phase !== "Running") return { source: member, failure: `Its pod is ${phase}: see ${advice}`, kind: "silent" };
  using cleanUp = new DisposableStack();
  try {
    const client = await etcdClient(session, cluster, { ...flags, member }, cleanUp);
    return await readReport(client, member, { timeoutMs: REPORT_TIMEOUT_MS });
  } catch (error) {
    return { source: member, failure: `See ${advice}: ${(error as Error).message}`, kind: "silent" };
  }
}
