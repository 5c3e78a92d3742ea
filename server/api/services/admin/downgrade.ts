import { create } from "@bufbuild/protobuf";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { RequestContext } from "../../../member/tasks/proposals.ts";
import {
  DowngradeRequest_DowngradeAction as Action,
  DowngradeResponseSchema,
  type DowngradeRequest,
  type DowngradeResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { headerOf } from "../header.ts";

/** Matches major.minor.patch with optional pre-release and build suffixes, or major.minor alone. */
const VERSION = /^(\d+)\.(\d+)(\.\d+(-[\w.-]+)?(\+[\w.-]+)?)?$/;

/**
 * Handles the Downgrade RPC, which validates, enables or cancels a downgrade by one minor version. While a downgrade is
 * enabled, the cluster runs at the older version, and members of that version may replace the current ones (etcd
 * server/version: Manager).
 */
export async function downgrade(
  node: Node,
  { action, version }: DowngradeRequest,
  context: RequestContext,
): Promise<DowngradeResponse> {
  switch (action) {
    case Action.VALIDATE:
      return validate(node, version);
    case Action.ENABLE:
      return enable(node, version, context);
    case Action.CANCEL:
      return cancel(node, context);
    default:
      throw new RpcError(Code.UNKNOWN, "etcdserver: unknown method");
  }
}

/** Validates a downgrade target. The response reports the cluster version at the time of the request. */
async function validate(node: Node, requestedVersion: string): Promise<DowngradeResponse> {
  const target = parseVersion(requestedVersion);
  const { clusterVersion } = node.machine.membership;
  if (clusterVersion === undefined) throw new DomainError("cluster-version-unavailable");
  await checkTarget(node, target);
  return buildResponse(node, clusterVersion);
}

async function enable(node: Node, requestedVersion: string, context: RequestContext): Promise<DowngradeResponse> {
  const target = parseVersion(requestedVersion);
  await checkTarget(node, target);
  const job = { enabled: true, ver: `${target}.0` };
  const { fault } = await node.propose({ downgradeInfoSet: job }, undefined, context);
  if (fault !== undefined) throw new DomainError(fault);
  return buildResponse(node, node.machine.membership.clusterVersion);
}

/** Cancels the downgrade. As in etcd, if no downgrade is enabled, the call logs a warning and succeeds. */
async function cancel(node: Node, context: RequestContext): Promise<DowngradeResponse> {
  await awaitConsistency(node, consistencyLevels["/etcdserverpb.Maintenance/Downgrade"]);
  if (node.machine.membership.downgrade.isEnabled) {
    const { fault } = await node.propose({ downgradeInfoSet: { enabled: false } }, undefined, context);
    if (fault !== undefined) throw new DomainError(fault);
  } else node.logger.warn("failed to cancel downgrade", { error: "there is no downgrade job" });
  return buildResponse(node, node.machine.membership.clusterVersion);
}

async function checkTarget(node: Node, target: string): Promise<void> {
  await awaitConsistency(node, consistencyLevels["/etcdserverpb.Maintenance/Downgrade"]);
  const { clusterVersion, downgrade: job } = node.machine.membership;
  if (clusterVersion === undefined) throw new DomainError("cluster-version-unavailable");
  const [major = 0, minor = 0] = clusterVersion.split(".").map(Number);
  if (target !== `${String(major)}.${String(minor - 1)}`) throw new DomainError("invalid-downgrade-target-version");
  if (job.isEnabled) throw new DomainError("downgrade-in-process");
}

/** Parses a version and returns its major.minor part. The rest is ignored. */
function parseVersion(text: string): string {
  const [, major, minor] = VERSION.exec(text) ?? [];
  if (major === undefined || minor === undefined) throw new DomainError("wrong-downgrade-version-format");
  return `${String(Number(major))}.${String(Number(minor))}`;
}

function buildResponse(node: Node, clusterVersion = ""): DowngradeResponse {
  const version = clusterVersion.split(".").slice(0, 2).join(".");
  return create(DowngradeResponseSchema, { header: headerOf(node), version });
}
