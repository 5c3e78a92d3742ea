import { expect, test } from "vitest";
import { findUnmetNeed } from "#/server/member/data-dir/conversion/etcd-target.ts";

const NEEDS = { release: { major: 3, minor: 6 }, minQuotaBytes: 100, quotaBytes: 150 };
const etcd = (minor) => ({ release: { major: 3, minor } });

test.each([{}, etcd(6), etcd(7), { quotaBytes: 100 }])("data of etcd 3.6 suits the target %j", (target) => {
  expect(findUnmetNeed(NEEDS, target)).toBeUndefined();
});

test.each([
  [etcd(5), 'so etcd 3.5 would not start: start Kvorum, run "etcdctl downgrade enable 3.5" once for the cluster'],
  [etcd(8), "so etcd 3.8 would not start: go back to etcd 3.6"],
  [{ quotaBytes: 99 }, "its quota of 99 bytes: give etcd and this command a --quota-backend-bytes of at least 150"],
])("the target %j is refused with a remedy", (target, reason) => {
  expect(findUnmetNeed(NEEDS, target)).toContain(reason);
});
