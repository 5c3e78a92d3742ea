import type { Client } from "../../client/client.ts";
import type { ReportResponse } from "../../lib/proto/gen/kvorum_activity_pb.js";
import { Code, RpcError } from "../../lib/rpc/status.ts";

/** A member's report, or the reason why there is none. `source` is the member's pod or endpoint. */
export type MemberAnswer =
  | { readonly report: ReportResponse }
  | { readonly source: string; readonly failure: string; readonly kind: "silent" | "denied" | "unsupported" };

/** Returns the reasons of the members that have responded without a report. A silent member is a finding instead. */
export function refusals(answers: readonly MemberAnswer[]): readonly string[] {
  return answers.flatMap((answer) => ("failure" in answer && answer.kind !== "silent" ? [answer.failure] : []));
}

/** Asks one member for its report. Rejects if the member gives no answer. */
export async function readReport(
  client: Client,
  source: string,
  options: { timeoutMs: number },
): Promise<MemberAnswer> {
  try {
    return { report: await client.activity.report({}, options) };
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    if (error.code === Code.UNIMPLEMENTED) {
      const failure = `${source} records no activity, because it is etcd, a proxy or an older Kvorum. Ask a current member.`;
      return { source, failure, kind: "unsupported" };
    }
    // A call without a user gets InvalidArgument.
    if (error.code !== Code.PERMISSION_DENIED && error.code !== Code.INVALID_ARGUMENT) throw error;
    return {
      source,
      failure: `${source}: ${error.message}. Only a user with the root role may see the activity.`,
      kind: "denied",
    };
  }
}
