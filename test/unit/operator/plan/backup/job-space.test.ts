import { expect, test } from "vitest";
import { appendSpace } from "../../../../../operator/plan/backup/job-space.ts";
import { BUCKET, etcdBackupStore, etcdCluster } from "../../../../support/operator/operator-objects.ts";

const GIB = 2 ** 30;
const resources = { limits: { "ephemeral-storage": "3Gi" } };

test.each([
  ["half of the volume", {}, undefined, 11],
  ["half of a volume that has grown", {}, { volumeSize: "16Gi" }, 21],
  ["a larger quota", { quotaBackendBytes: "6Gi" }, undefined, 16],
])("a Job that appends to an archive has room for two databases of %s", (_, server, status, gibibytes) => {
  const cluster = { ...etcdCluster({ storage: { size: "8Gi" }, server, resources }), status };
  expect(appendSpace(etcdBackupStore(BUCKET), cluster)).toEqual({ minBytes: 0, volumeBytes: gibibytes * GIB });
});

test.each([
  [{ resources }, 3 * GIB],
  [{ resources, scratch: {} }, undefined],
])("the store's ephemeral-storage limit applies to that Job unless it has a scratch volume: %j", (jobs, limitBytes) => {
  expect(appendSpace(etcdBackupStore({ ...BUCKET, jobs }), etcdCluster()).limitBytes).toBe(limitBytes);
});
