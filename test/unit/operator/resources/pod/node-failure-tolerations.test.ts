import { expect, test } from "vitest";
import { nodeFailureTolerations } from "#/operator/resources/pod/node-failure-tolerations.ts";

test("a pod without data leaves a failed node soon, even if the members stay there forever", () => {
  const unreachable = { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute" } as const;
  expect(nodeFailureTolerations([{ operator: "Exists" }, unreachable])).toEqual([
    { ...unreachable, key: "node.kubernetes.io/not-ready", tolerationSeconds: 15 },
    { ...unreachable, tolerationSeconds: 15 },
    { operator: "Exists" },
  ]);
});
