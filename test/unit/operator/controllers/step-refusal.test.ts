import { expect, test } from "vitest";
import { ForeignObjectError } from "../../../../operator/controllers/foreign-object-error.ts";
import { stepRefusal } from "../../../../operator/controllers/step-refusal.ts";
import { StepError } from "../../../../operator/controllers/cluster/steps/step-error.ts";
import { KubeError, type KubeFault } from "../../../../operator/kube/kube-error.ts";

const SCALE = { kind: "ScaleStatefulSet", replicas: 3 } as const;
const kubeError = (fault: KubeFault, status?: number): KubeError =>
  new KubeError(fault, "patch services a/x: no", status === undefined ? {} : { status });

test.each<[name: string, error: Error, isRefusal: boolean]>([
  ["what is forbidden, by a role, a quota or a policy", kubeError({ kind: "Forbidden" }, 403), true],
  ["what is invalid", kubeError({ kind: "Invalid", causes: [] }, 422), true],
  ["a webhook that cannot be called", kubeError({ kind: "Unavailable", isSent: true }, 500), true],
  ["a webhook that hangs", kubeError({ kind: "Timeout" }), true],
  ["an object of somebody else", new ForeignObjectError("Service", "x"), true],
  ["a server that is away", kubeError({ kind: "Unavailable", isSent: false }), false],
  ["a conflict", kubeError({ kind: "Conflict" }, 409), false],
  ["members that say no", new StepError("no"), false],
])("%s: %#", (_name, error, isRefusal) => {
  expect(stepRefusal(error, SCALE) !== undefined).toBe(isRefusal);
});

test("it is told in the server's words, and what to do about a size", () => {
  const expansionStep = { kind: "ApplyObject", object: "PersistentVolumeClaim", name: "data-x-0" } as const;
  expect(stepRefusal(kubeError({ kind: "Forbidden" }, 403), expansionStep)).toEqual({
    reason: "ObjectRefused",
    message:
      "the API server rejected the request to patch services a/x: no (to cancel the expansion, revert spec.storage.size or remove spec.storage.autoGrow)",
  });
});
