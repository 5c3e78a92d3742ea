import { expect, test } from "vitest";
import { switchOver } from "#/operator/plan/cluster/partner/switch-over.ts";
import { observed, pod, running } from "#/test/unit/operator/plan/observed.ts";
import { partner, partnerPod, SITE } from "./sites.ts";

/** Plans the first switchover of a standby. `own` and `primary` change the reports of each site's member. */
function decide({ own = {}, primary = {}, auth, ...fields }) {
  return switchOver(
    observed(1, {
      cluster: { auth },
      pods: [pod(0, { process: running(0, { site: { ...SITE, role: "Standby" }, ...own }) })],
      partner: partner("Standby", [partnerPod(0, primary)], { requestedSwitchover: 1, ...fields }),
    }),
  );
}

test.each([
  ["equal sites", {}],
  ["a database just below the quota", { own: { dbSizeQuota: 4097 } }],
  ["the primary's quota", { primary: { dbSizeQuota: 2 ** 31 } }],
  ["one policy", { own: { policy: { checksum: "a" } }, primary: { policy: { checksum: "a" } } }],
  ["the cluster's authentication", { auth: { desired: true, isEnabled: true } }],
  ["no wish about authentication", { auth: { isEnabled: true } }],
])("a standby switches over with %s", (_, changes) => {
  expect(decide(changes).step).toEqual({ kind: "Switchover", number: 1 });
});

test.each([
  ["y-0 is not a healthy voter (NOSPACE)", { primary: { healthy: false, errors: ["NOSPACE"] } }],
  ["y-0 is not a healthy voter", { primary: { isLearner: true } }],
  ["x-0 has damaged data", { own: { damage: [{ file: "f", reason: "r" }] } }],
  ["raise spec.resources.limits.memory", { own: { space: { isMemoryFull: true } } }],
  ["has reached its quota", { own: { dbSizeQuota: 4096 } }],
  ["the same spec.server.autoCompaction", { primary: { site: { ...SITE, autoCompaction: "1h" } } }],
  ["the same spec.limits and spec.audit", { primary: { policy: { checksum: "a" } } }],
  ["set spec.server.compatibility to v3.7", { primary: { etcdVersion: "3.7.1" } }],
  ["set spec.server.quotaBackendBytes to 2147483649", { primary: { dbSizeQuota: 2 ** 31 + 1 } }],
  ["spec.auth.enabled does not match", { auth: { desired: false, isEnabled: true } }],
  ["EtcdUser app is not ready", { auth: { unreadyUser: "app" } }],
  ["must be 3", { requestedSwitchover: 4, primary: { site: { ...SITE, switchovers: 2 } } }],
])("a switchover is refused with %j", (message, changes) => {
  expect(decide(changes)).toMatchObject({
    step: { kind: "Wait" },
    reason: "SwitchoverBlocked",
    message: expect.stringContaining(message),
  });
});

test("a number that a member has used starts no second switchover", () => {
  expect(decide({ own: { site: { ...SITE, switchovers: 1 } } })).toBeUndefined();
});
