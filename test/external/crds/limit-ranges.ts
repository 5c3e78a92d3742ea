import { effectiveSettings } from "#/operator/types/cluster/effective-settings.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { BareApiServer } from "#/test/support/kubernetes/bare-api-server.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const MAX = { cpu: "8", memory: "32Gi" };
const container = (rule: object) => ({ type: "Container", ...rule });

/** The entries of a LimitRange, and what a member's pod then requests. */
const CASES: readonly (readonly [limits: readonly object[], requests: string])[] = [
  [[container({ max: MAX })], "100m 256Mi"],
  [[container({ min: { cpu: "1m", memory: "4Mi" } })], "100m 256Mi"],
  [[{ type: "Pod", min: { cpu: "10m", memory: "4Mi" } }], "100m 256Mi"],
  [[{ type: "Pod", min: { cpu: "1", memory: "1G" } }], "1 1G"],
  [[container({ min: { cpu: "500m" }, max: MAX })], "500m 256Mi"],
  [[container({ min: { cpu: "200m" }, defaultRequest: { cpu: "300m" } })], "300m 256Mi"],
  [[container({ default: { memory: "240Mi" } })], "100m 240Mi"],
  [[container({ max: MAX, maxLimitRequestRatio: { cpu: "3", memory: "128" } })], "2667m 256Mi"],
  [[container({ max: MAX }), { type: "Pod", maxLimitRequestRatio: { memory: "4" } }], "100m 8Gi"],
  [[container({ defaultRequest: { memory: "300Mi" } }), { type: "Pod", min: { memory: "512Mi" } }], "100m 512Mi"],
];

/** Checks that the real LimitRanger admits a pod with a new cluster's requests, and what that pod then requests. */
export function checkLimitRanges(server: BareApiServer, verdicts: Verdicts): void {
  for (const [index, [limits, expected]] of CASES.entries()) {
    const metadata = { name: "limited", namespace: `limits-${String(index)}` };
    const create = (kind: string, spec: object, ...flags: readonly string[]) =>
      server.kubectl(["create", "-f", "-", ...flags], JSON.stringify({ apiVersion: "v1", kind, metadata, spec }));
    server.kubectl(["create", "namespace", metadata.namespace]);
    const limitRules = JSON.parse(create("LimitRange", { limits }, "-o=json").text).spec.limits;
    const { requests } = effectiveSettings(etcdCluster(), { limitRules }).settings;
    const containers = [{ name: "member", image: "kvorum", resources: { requests } }];
    const { text } = create(
      "Pod",
      { containers },
      "--dry-run=server",
      "-o=jsonpath={..requests.cpu} {..requests.memory}",
    );
    verdicts.check(text.trim() === expected, `under ${JSON.stringify(limits)}, a member requests ${expected}: ${text}`);
  }
}
