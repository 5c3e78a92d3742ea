import { expect, test } from "vitest";
import { clusterCertificates } from "#/operator/resources/tls/cluster-certificates.ts";
import { ORDINALS } from "#/operator/resources/tls/member-secrets.ts";
import { ETCD_USER } from "#/operator/types/user/etcd-user.ts";
import { issuedCAName } from "#/operator/types/names.ts";
import { must } from "#/server/lib/base/assert.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const { rule } = must(ETCD_USER.schema["x-kubernetes-validations"]?.find(({ message }) => message.includes("Secret")));
const reservedSuffixes = [...rule.matchAll(/endsWith\('(.*?)'\)/g)].map((match) => must(match[1]));
const isReserved = (name: string): boolean => reservedSuffixes.some((suffix) => name.endsWith(suffix));

test("no EtcdUser can take the name of a Secret that a cluster may have", () => {
  const certificates = clusterCertificates(etcdCluster(), [], { hasShared: true, ordinals: ORDINALS });
  const names = [...certificates.map(({ secret }) => secret), issuedCAName("x")];
  expect(names.filter((name) => !isReserved(name))).toEqual([]);
});

test.each(["backup", "db-backup", "db-member-3", "db-kvorum", "db-kvorum-backup-reader"])(
  "the EtcdUser name %s is not reserved",
  (name) => {
    expect(isReserved(name)).toBe(false);
  },
);
