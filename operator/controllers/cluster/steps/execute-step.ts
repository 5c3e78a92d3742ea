import type { Step } from "../../../plan/cluster/step.ts";
import { failpointAfter } from "../../../config/failpoint.ts";
import { admitClients } from "./admit-clients.ts";
import { BACKUP_STEPS } from "./backup-steps.ts";
import { grantAdopt, grantJoin, grantSeed } from "./grant-permit.ts";
import { MEMBER_STEPS } from "./member-steps.ts";
import { OBJECT_STEPS } from "./object-steps.ts";
import { promoteVolume, verifyData } from "./pod-requests.ts";
import { SEEDING_RECORDS } from "./record-seeding.ts";
import { SEED_RESTORE_STEPS } from "./restore-seed-volume.ts";
import type { NotYet, StepContext, StepExecutors } from "./step-executor.ts";
import { beginTakeOver, endTakeOver } from "./takeover-steps.ts";

const EXECUTORS: StepExecutors = {
  ...OBJECT_STEPS,
  ...MEMBER_STEPS,
  ...SEEDING_RECORDS,
  ...SEED_RESTORE_STEPS,
  ...BACKUP_STEPS,
  GrantSeed: grantSeed,
  GrantAdopt: grantAdopt,
  GrantJoin: grantJoin,
  AdmitClients: admitClients,
  VerifyData: verifyData,
  PromoteVolume: promoteVolume,
  BeginTakeOver: beginTakeOver,
  EndTakeOver: endTakeOver,
};

/**
 * Executes one step of the plan. It makes no decisions: if the state differs from the observation, the step fails and
 * the next reconcile plans again. A StepError explains the failure to the user.
 */
export async function executeStep(
  step: Extract<Step, { kind: keyof StepExecutors }>,
  context: StepContext,
): Promise<NotYet | void> {
  // TypeScript cannot tell that the executor and the step are of the same kind.
  const notYet = await EXECUTORS[step.kind](step as never, context);
  await failpointAfter(step.kind);
  return notYet;
}
