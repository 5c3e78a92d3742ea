import type { Step } from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { Observed } from "../observe/observe-cluster.ts";

/** The cluster that a step acts on, with the observation that the step was planned from. */
export interface StepContext extends Observed {
  readonly dependencies: ControllerDependencies;
  readonly cluster: EtcdCluster;
}

/** Says why a step is not possible yet, for a cause that resolves itself. */
export interface NotYet {
  readonly cause: string;
}

/** The function that executes each kind of step. It throws if the step fails. */
export type StepExecutors = {
  readonly [S in Exclude<Step, { kind: "None" | "Wait" }> as S["kind"]]: (
    step: S,
    context: StepContext,
  ) => Promise<NotYet | void>;
};
