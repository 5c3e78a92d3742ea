import { setTimeout as sleep } from "node:timers/promises";
import type { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import { CLIENTS } from "#/test/support/faults/routed-network.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader, makeLeader } from "#/test/support/members/leadership.ts";
import { ElectedController } from "#/test/external/server/api/control-plane/elected-controller.ts";
import type { Run } from "#/test/external/server/api/control-plane/run.ts";

export const FAULT_KINDS = ["cut", "stall", "vanish"] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** A fault that each member gets in turn. */
export interface PlannedFault {
  readonly kind: FaultKind;
  readonly lastingMs: number;
}

/** What one fault did to the control plane. */
export interface Impairment {
  readonly kind: FaultKind;
  readonly fault: string;
  /** The controllers that lost their leadership. */
  readonly deposed: readonly string[];
  /** The writes of ConfigMaps and Secrets that got a server error or no response. */
  readonly failedWrites: number;
  readonly acknowledgedWrites: number;
}

/**
 * Gives each member these faults. The second member is a follower when its faults begin, and the others are the leader.
 * Both controllers lead before each fault, and at the end.
 */
export async function* impairMembers(
  machines: FaultMachines,
  run: Run,
  faults: readonly PlannedFault[],
  recoveryMs?: number,
): AsyncGenerator<Impairment> {
  const { cluster, plane, churn, times } = run;
  const { members } = cluster;
  const controllers = [plane.controllerManager, plane.scheduler].map((each) => new ElectedController(plane.api, each));
  const lead = (): Promise<unknown> => Promise.all(controllers.map((controller) => controller.lead()));
  for (const [index, victim] of members.entries()) {
    const leader = index === 1 ? cluster.member(0) : victim;
    for (const { kind, lastingMs } of faults) {
      const [description, inject] = faultsOf(machines, victim, members)[kind];
      await makeLeader(members, leader);
      await lead();
      const [failedBefore, acknowledgedBefore] = [churn.unanswered, times.count];
      await inject();
      await sleep(lastingMs);
      const acknowledgedWrites = times.count - acknowledgedBefore;
      await machines.repair();
      await agreedLeader(members, recoveryMs);
      const hasKept = await Promise.all(controllers.map((controller) => controller.hasKeptLeadership()));
      yield {
        kind,
        fault: `${victim.name}, ${victim === leader ? "the leader" : "a follower"}, ${description}`,
        deposed: controllers.filter((_, position) => !hasKept[position]).map(({ name }) => name),
        failedWrites: churn.unanswered - failedBefore,
        acknowledgedWrites,
      };
    }
  }
  await lead();
}

function faultsOf(machines: FaultMachines, victim: ClusterMember, members: readonly ClusterMember[]) {
  const peers = members.filter((member) => member !== victim).map(({ name }) => name);
  return {
    cut: ["is cut off", () => machines.network.cut(victim.name, peers)],
    stall: ["has a stalled disk", () => machines.disk(victim).freeze()],
    vanish: ["vanishes", () => machines.network.cut(victim.name, [...peers, CLIENTS])],
  } as const;
}
