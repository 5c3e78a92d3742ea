import { expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { observed } from "../observed.ts";

test.each([
  [false, true, "Wait", "AuthStale"],
  [true, true, "Wait", "AuthStale"],
  [false, false, "DisableAuth", "ChangingAuthentication"],
  [true, false, "EnableAuth", "ChangingAuthentication"],
])("a differing spec.auth.enabled of %s, from a standby: %s, leads to %s", (desired, isFromStandby, kind, reason) => {
  const auth = { desired, isEnabled: !desired, keepsTls: false, isFromStandby };
  const { cluster } = observed(1);
  const observation = observed(1, { cluster: { auth, tls: { ...cluster.tls, mode: "Required" } } });
  expect(plan(observation)).toMatchObject({ step: { kind }, reason });
});
