import { create } from "@bufbuild/protobuf";
import { messageOf } from "../../../lib/base/message-of.ts";
import { Cluster, MemberListRequestSchema } from "../../../lib/proto/gen/rpc_pb.js";
import type { Logger } from "../../../lib/ports/logger.ts";
import { pause } from "../../../lib/timers/pause.ts";
import type { Upstream } from "./upstream.ts";

/**
 * Periodically replaces the endpoints with the client URLs that the members advertise (--endpoints-auto-sync-interval).
 * Runs until the process exits.
 */
export async function syncEndpoints(upstream: Upstream, intervalMs: number, logger: Logger): Promise<never> {
  for (;;) {
    await pause(intervalMs, { keepsAlive: false });
    try {
      const request = create(MemberListRequestSchema, { linearizable: true });
      const { members } = await upstream.unary(Cluster.method.memberList, request);
      // A learner serves almost no requests, and a member without a name has not started yet.
      const voters = members.filter(({ isLearner, name }) => !isLearner && name !== "");
      const endpoints = voters.flatMap(({ clientURLs }) => clientURLs).toSorted();
      if (endpoints.length === 0 || endpoints.join() === upstream.endpoints.join()) continue;
      upstream.replaceEndpoints(endpoints);
      logger.info("set etcd endpoints by autoSync", { endpoints });
    } catch (error) {
      const reason = messageOf(error);
      logger.info("Auto sync endpoints failed.", { error: reason });
    }
  }
}
