import { expect, test } from "vitest";
import { claimGrowth } from "#/operator/resources/storage/claim-growth.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const claimOf = (storage: string) => ({ spec: { resources: { requests: { storage } } } });

test.each([
  ["10Gi", "20Gi", "20Gi"],
  ["10Gi", "10240Mi", undefined],
  ["20Gi", "10Gi", undefined],
  ["1G", "1Gi", "1Gi"],
])("a claim of %s with a desired size of %s grows to %s", (current, desired, expected) => {
  const growth = claimGrowth(etcdCluster({ storage: { size: desired } }), claimOf(current));
  expect(growth?.spec.resources.requests.storage).toBe(expected);
});

test.each([
  ["1Gi", "10Gi", "2Gi", undefined],
  ["20Ti", "1Gi", "2Gi", "2Gi"],
  ["20Ti", "1Gi", "1Gi", undefined],
  ["2Gi", "1Gi", "2Gi", undefined],
])(
  "a claim that requests %s and has %s, with a desired size of %s, gets the request %s",
  (request, storage, size, next) => {
    const growth = claimGrowth(etcdCluster({ storage: { size } }), {
      ...claimOf(request),
      status: { capacity: { storage } },
    });
    expect(growth?.spec.resources.requests.storage).toBe(next);
  },
);

test("a claim without a size is left unchanged", () => {
  expect(claimGrowth(etcdCluster(), {})).toBeUndefined();
});
