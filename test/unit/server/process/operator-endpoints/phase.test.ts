import { expect, test } from "vitest";
import { identityResponse, type Phase } from "#/server/process/operator-endpoints/phase.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { permittedMember } from "#/server/member/data-dir/permits/permitted-member.ts";
import { hexId } from "#/server/lib/base/ids.ts";
import {
  JOIN_PERMIT,
  NEW_PERMIT,
  PREVIOUS_MEMBER,
  TARGET_POD,
} from "#/test/unit/server/member/data-dir/permit-table.ts";

const POD = { podName: "x-0", podUid: "p1", clusterUid: "u" };
const initialMember = permittedMember(NEW_PERMIT);

test.each<[string, Phase, object]>([
  [
    "a pod with an empty volume",
    { kind: "waiting", volume: "Empty", message: "waits", member: undefined },
    { phase: "Waiting", volume: "Empty", message: "waits" },
  ],
  [
    "a pod whose member has lost its data",
    { kind: "waiting", volume: "Lost", message: "gone", member: PREVIOUS_MEMBER },
    { phase: "Waiting", volume: "Lost", memberId: "a", etcdClusterId: "c", message: "gone" },
  ],
  [
    "a pod that the operator has permitted to bootstrap a cluster",
    { kind: "starting", owner: { state: "granted", permit: NEW_PERMIT }, message: "starts" },
    {
      phase: "Starting",
      volume: "Granted",
      memberId: hexId(initialMember.selfId),
      etcdClusterId: hexId(initialMember.clusterId),
      message: "starts",
    },
  ],
  [
    "a pod that the operator has permitted to join a cluster",
    { kind: "starting", owner: { state: "granted", permit: JOIN_PERMIT }, message: "starts" },
    { phase: "Starting", volume: "Granted", memberId: "b", etcdClusterId: "c", message: "starts" },
  ],
  [
    "a starting member that peers may already know",
    { kind: "starting", owner: { state: "started", permit: JOIN_PERMIT, member: PREVIOUS_MEMBER }, message: "waits" },
    { phase: "Starting", volume: "Owned", memberId: "a", etcdClusterId: "c", message: "waits" },
  ],
  [
    "a running member",
    { kind: "running", member: PREVIOUS_MEMBER, node: { impairment: {} } as Node },
    { phase: "Running", volume: "Owned", memberId: "a", etcdClusterId: "c" },
  ],
  [
    "an impaired member",
    { kind: "running", member: PREVIOUS_MEMBER, node: { impairment: { cause: "wal-stalled" } } as Node },
    { phase: "Running", volume: "Owned", memberId: "a", etcdClusterId: "c", impairment: "wal-stalled" },
  ],
])("reports the identity of %s", (_what, phase, expected) => {
  expect(identityResponse(TARGET_POD, phase)).toEqual({ ...POD, ...expected });
});
