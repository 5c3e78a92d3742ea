import { DomainError } from "../../lib/base/domain-error.ts";
import type { Node } from "../../member/assembly/node.ts";
import { AlarmType } from "../../lib/proto/gen/rpc_pb.js";

/** Throws if this member is a learner, unless the request is a serializable read. */
export function refuseOnLearner(node: Node, isSerializableRead = false): void {
  if (!isSerializableRead && node.isLearner) throw new DomainError("not-supported-for-learner");
}

/** Throws while a CORRUPT alarm is active, so that no data is served (etcd's corrupt applier). */
export function refuseIfCorrupt(node: Node): void {
  if (node.machine.alarms.has(AlarmType.CORRUPT)) throw new DomainError("corrupt");
}
