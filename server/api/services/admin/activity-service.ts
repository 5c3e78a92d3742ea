import { create } from "@bufbuild/protobuf";
import type { ActivityRecorder } from "../../activity/activity-recorder.ts";
import { activityReport } from "../../activity/activity-report.ts";
import type { Connections } from "../../../lib/memory/connections.ts";
import type { Node } from "../../../member/assembly/node.ts";
import { PeerSchema, ReportResponseSchema, type Activity } from "../../../lib/proto/gen/kvorum_activity_pb.js";
import type { Implementation } from "../../../lib/rpc/service.ts";
import type { Access } from "../access.ts";

/** What a member knows about its clients' load. */
export interface ActivitySource {
  readonly recorder: ActivityRecorder;
  readonly connections: Pick<Connections, "accounts">;
}

/** Kvorum's own Activity service. Its report names keys and users, so only root may read it. */
export function activityService(
  node: Node,
  access: Access,
  { recorder, connections }: ActivitySource,
): Implementation<typeof Activity> {
  return {
    async report(_, call) {
      await access.requireAdmin(call);
      const { membership } = node.machine;
      const report = activityReport(recorder, connections.accounts);
      return {
        ...create(ReportResponseSchema, report),
        name: membership.member(node.selfId)?.name ?? "",
        memberId: node.selfId,
        leader: node.raftStatus.leader,
        members: membership.members.map(({ id, name, isLearner }) =>
          create(PeerSchema, { id, name, isLearner, roundTripSeconds: recorder.roundTripSeconds(id) }),
        ),
      };
    },
  };
}
