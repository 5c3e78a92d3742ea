import { expect, test } from "vitest";
import { ForeignObjectError } from "#/operator/controllers/foreign-object-error.ts";
import { stepRefusal } from "#/operator/controllers/step-refusal.ts";
import { StepError } from "#/operator/controllers/cluster/steps/step-error.ts";
import { KubeError, type KubeFault } from "#/operator/kube/kube-error.ts";

/** A step of a reconcile. A refusal is a failure of a step that persists until a user intervenes. */
const SCALE = { kind: "ScaleStatefulSet", replicas: 3 } as const;
const kubeError = (fault: KubeFault, status?: number): KubeError =>
  new KubeError(fault, "patch services a/x: no", status === undefined ? {} : { status });

test.each<[name: string, error: Error, isRefusal: boolean]>([
  ["a request that a role, a quota or a policy forbids is a refusal", kubeError({ kind: "Forbidden" }, 403), true],
  ["an invalid request is a refusal", kubeError({ kind: "Invalid", causes: [] }, 422), true],
  ["a webhook that cannot be called is a refusal", kubeError({ kind: "Unavailable", isSent: true }, 500), true],
  ["a webhook that hangs is a refusal", kubeError({ kind: "Timeout" }), true],
  [
    "a name collision with an object that does not belong to the cluster is a refusal",
    new ForeignObjectError("Service", "x"),
    true,
  ],
  ["an unreachable API server is not a refusal", kubeError({ kind: "Unavailable", isSent: false }), false],
  [
    "an owner of a kind that the API server's admission does not know yet is not a refusal",
    new KubeError(
      { kind: "Forbidden" },
      "cannot set blockOwnerDeletion in this case because cannot find RESTMapping for APIVersion kvorum.io/v1alpha1",
      { status: 403 },
    ),
    false,
  ],
  ["a conflict is not a refusal", kubeError({ kind: "Conflict" }, 409), false],
  ["an error from the members is not a refusal", new StepError("no"), false],
])("%s: %#", (_name, error, isRefusal) => {
  expect(stepRefusal(error, SCALE) !== undefined).toBe(isRefusal);
});

test("a refused volume expansion quotes the API server's message and explains how to cancel it", () => {
  const expansionStep = { kind: "ApplyObject", object: "PersistentVolumeClaim", name: "data-x-0" } as const;
  expect(stepRefusal(kubeError({ kind: "Forbidden" }, 403), expansionStep)).toEqual({
    reason: "ObjectRefused",
    message:
      "the API server rejected the request to patch services a/x: no (to cancel the expansion, revert spec.storage.size or remove spec.storage.autoGrow)",
  });
});
