import { claim, observed, pod, running } from "#/test/unit/operator/plan/observed.ts";

export const GIB = 2 ** 30;

/** Returns a cluster with volumes of 2 GiB, and one member for each percentage of its quota of 1 GiB that is in use. */
export function filled(percentages, { member = {}, volume = {}, autoGrowSize, ...cluster } = {}) {
  const dbSizeQuota = member.dbSizeQuota ?? GIB;
  return observed(percentages.length, {
    cluster,
    recorded: { clusterId: "c1", autoGrowSize },
    claims: [claim(0, { size: "2Gi", ...volume })],
    pods: percentages.map((percentage, ordinal) =>
      pod(ordinal, {
        process: running(ordinal, { dbSizeQuota, dbSizeInUse: (percentage / 100) * dbSizeQuota, ...member }),
      }),
    ),
  });
}
