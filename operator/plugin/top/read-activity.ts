import { summarizeActivity, type ActivitySummary } from "../../../server/cli/top/activity-summary.ts";
import { readReport, type MemberAnswer } from "../../../server/cli/top/read-report.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { readCertificate, type AccessFlags } from "../members/client-access.ts";
import { etcdClient } from "../members/etcd-client.ts";
import type { Session } from "../session.ts";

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
  const pods = (await session.pods(cluster.metadata.name)).map(({ metadata }) => metadata.name);
  const members = pods.filter((name) => flags.member === undefined || name === flags.member);
  const asked: Promise<MemberAnswer>[] = [];
  for (const member of members) {
    asked.push(askMember(session, cluster, { ...flags, member }));
    // Each kubectl process logs in separately, and the user can respond to only one prompt at a time.
    if (session.isLoginInteractive) await Promise.all(asked);
  }
  const answers = await Promise.all(asked);
  if (answers.some((answer) => "report" in answer)) return summarizeActivity(answers, rows);
  const [first] = answers;
  if (first && "failure" in first) {
    const reason = first.kind === "denied" ? "pass --as-root" : first.failure;
    session.printNote(`warning: cannot show the waits, the clients and the slowest calls: ${reason}`);
  }
  return undefined;
}

async function askMember(
  session: Session,
  cluster: EtcdCluster,
  flags: AccessFlags & { readonly member: string },
): Promise<MemberAnswer> {
  using cleanUp = new DisposableStack();
  try {
    const client = await etcdClient(session, cluster, flags, cleanUp);
    return await readReport(client, flags.member, { timeoutMs: REPORT_TIMEOUT_MS });
  } catch (error) {
    const failure = `See "kubectl kvorum status ${cluster.metadata.name}": ${(error as Error).message}`;
    return { source: flags.member, failure, kind: "silent" };
  }
}
