import { CommandError } from "../command-error.ts";
import { summarizeActivity } from "../top/activity-summary.ts";
import { activityText } from "../top/activity-text.ts";
import { readReport, refusals, type MemberAnswer } from "../top/read-report.ts";
import type { CommandOptions } from "./client-options.ts";
import { withClient } from "./with-client.ts";

export interface TopQuery {
  readonly isCluster: boolean;
  readonly rows: number;
  readonly isJson: boolean;
}

/** Implements `kvorum top`. It fails only if no endpoint gives a report, because a silent member is a finding. */
export async function printTop(options: CommandOptions, { isCluster, rows, isJson }: TopQuery): Promise<void> {
  const endpoints = isCluster ? await clusterEndpoints(options) : options.endpoints;
  const answers = await Promise.all(endpoints.map((endpoint) => askEndpoint(options, endpoint)));
  const failures = answers.flatMap((answer) => ("failure" in answer ? [answer.failure] : []));
  if (failures.length === answers.length) throw new CommandError([...new Set(failures)].join("\n"));
  const summary = summarizeActivity(answers, rows);
  process.stdout.write(isJson ? `${JSON.stringify(summary, undefined, 2)}\n` : activityText(summary));
  for (const refusal of refusals(answers)) process.stderr.write(`Warning: ${refusal}\n`);
  if (!isCluster && summary.membersWithoutReport.length > 0 && failures.length === 0)
    process.stderr.write("Each member reports only its own calls. Add --cluster to ask all of them.\n");
}

async function clusterEndpoints(options: CommandOptions): Promise<readonly string[]> {
  const { members } = await withClient(options, (client) => client.cluster.memberList({}, options));
  return members.flatMap(({ clientURLs }) => clientURLs.slice(0, 1));
}

async function askEndpoint(options: CommandOptions, endpoint: string): Promise<MemberAnswer> {
  try {
    return await withClient({ ...options, endpoints: [endpoint] }, (client) => readReport(client, endpoint, options));
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { source: endpoint, failure: error.message, kind: "silent" };
  }
}
