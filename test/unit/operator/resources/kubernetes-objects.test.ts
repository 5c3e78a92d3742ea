import type {
  V1Job,
  V1NetworkPolicy,
  V1PodDisruptionBudget,
  V1PodSpec,
  V1Service,
  V1ServiceAccount,
  V1StatefulSet,
} from "@kubernetes/client-node";
import { expectTypeOf, test } from "vitest";
import type { JsonOf } from "#/operator/kube/kube-object.ts";
import type {
  Job,
  NetworkPolicy,
  PodDisruptionBudget,
  PodSpec,
  Service,
  ServiceAccount,
  StatefulSet,
} from "#/operator/resources/kubernetes-objects.ts";

test("the operator's object types are assignable to the official Kubernetes types", () => {
  expectTypeOf<PodSpec>().toExtend<JsonOf<V1PodSpec>>();
  expectTypeOf<StatefulSet>().toExtend<JsonOf<V1StatefulSet>>();
  expectTypeOf<Service>().toExtend<JsonOf<V1Service>>();
  expectTypeOf<ServiceAccount>().toExtend<JsonOf<V1ServiceAccount>>();
  expectTypeOf<PodDisruptionBudget>().toExtend<JsonOf<V1PodDisruptionBudget>>();
  expectTypeOf<NetworkPolicy>().toExtend<JsonOf<V1NetworkPolicy>>();
  expectTypeOf<Job>().toExtend<JsonOf<V1Job>>();
});
