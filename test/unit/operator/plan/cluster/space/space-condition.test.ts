import { expect, test } from "vitest";
import { spaceCondition } from "#/operator/plan/cluster/space/space-condition.ts";
import { filled } from "./sized.ts";

test.each([
  [79, "False", "False", "EnoughSpace"],
  [80, "False", "True", "QuotaAlmostReached"],
  [75, "True", "True", "QuotaAlmostReached"],
  [74, "True", "False", "EnoughSpace"],
])("if the fullest member uses %i percent, SpaceLow goes from %s to %s", (percentage, previous, status, reason) => {
  const conditions = spaceCondition(filled([10, percentage, 20]), [{ type: "SpaceLow", status: previous }]);
  expect(conditions).toEqual([{ type: "SpaceLow", status, reason, message: expect.stringContaining("quota of 1Gi") }]);
});

test.each([
  [89, { autoGrowLimit: "3Gi" }, "VolumesGrowing", /89% .* and then the quota$/],
  [90, { autoGrowLimit: "3Gi" }, "QuotaAlmostReached", /Delete keys and compact, or check the PVCs' events/],
  [80, { autoGrowLimit: "3Gi", paused: true }, "QuotaAlmostReached", /or unset spec.paused$/],
  [80, { autoGrowLimit: "2Gi" }, "QuotaAlmostReached", /or increase spec.storage.autoGrow.limit$/],
  [80, {}, "QuotaAlmostReached", /or set spec.storage.autoGrow.limit, or increase spec.storage.size/],
])("at %i percent with %j, the remedy is what keeps the volumes from growing", (percentage, cluster, reason, text) => {
  expect(spaceCondition(filled([percentage], { hasAutoCompaction: true, ...cluster }), [])).toEqual([
    { type: "SpaceLow", status: "True", reason, message: expect.stringMatching(text) },
  ]);
});

test.each([
  [{ keys: 80, oldRevisions: 20 }, false, undefined],
  [{ keys: 79, oldRevisions: 21 }, false, "set spec.server.autoCompaction"],
  [{ keys: 79, oldRevisions: 21 }, true, "shorten spec.server.autoCompaction"],
  [undefined, false, "set spec.server.autoCompaction"],
  [undefined, true, undefined],
])(
  "compaction is advised if old revisions may take over a fifth: %j, automatic: %s",
  (space, hasAutoCompaction, advice) => {
    for (const autoGrowLimit of [undefined, "3Gi"]) {
      const [{ message }] = spaceCondition(filled([80], { member: { space }, hasAutoCompaction, autoGrowLimit }), []);
      expect(/\w+ spec.server.autoCompaction/.exec(message)?.[0]).toBe(advice);
    }
  },
);
