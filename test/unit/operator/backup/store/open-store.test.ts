import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bytesSource } from "#/operator/backup/store/object-store.ts";
import { openStore, objectUri } from "#/operator/backup/store/open-store.ts";
import { readMountedCredentials } from "#/operator/backup/store/s3/s3-credentials.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { fakeS3 } from "#/test/support/backup/fake-s3.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const describeStore = async (flags: Parameters<typeof openStore>[0]) =>
  (await openStore(flags, testJobDependencies())).description;

/** Writes a Secret the way kubelet mounts it, with one file for each key, and returns the folder. */
function mountSecret(files: Readonly<Record<string, string>>): string {
  const folder = tempFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

test.each(["b", "s3://", "s3:///prefix", "http://b", "file://relative", "file://", ""])(
  "rejects the store URL %o",
  async (store) => {
    await expect(openStore({ store }, testJobDependencies())).rejects.toMatchObject({ code: "InvalidArguments" });
  },
);

test("formats a store's description and its object URIs", async () => {
  const flags = { store: "s3://b/team-a/", s3Endpoint: "http://minio:9000" };
  expect(await describeStore(flags)).toBe("bucket b at http://minio:9000 under team-a/");
  expect(await describeStore({ store: "s3://b" })).toBe("bucket b");
  expect(await describeStore({ store: "file:///backups/etcd" })).toBe("volume at /backups/etcd");
  expect(objectUri(flags, "ns/x/snapshot.db")).toBe("s3://b/team-a/ns/x/snapshot.db");
  expect(objectUri({ store: "file:///backups" }, "k")).toBe("file:///backups/k");
});

test("reads credentials from the Secret's files and ignores trailing newlines", async () => {
  const fake = await fakeS3();
  const s3CredentialsFolder = mountSecret({ accessKeyId: "of-the-secret\n", secretAccessKey: "secret\n" });
  const flags = { store: "s3://b", s3Endpoint: fake.endpoint, s3ForcePathStyle: true, s3CredentialsFolder };
  const store = await openStore(flags, testJobDependencies());
  expect(await store.head("k")).toBeUndefined();
  store.close();
  expect(fake.requests).toMatchObject([{ accessKeyId: "of-the-secret" }]);
});

test.each([
  [{ accessKeyId: "id" }, "StoreRefused", /its Secret needs non-empty accessKeyId and secretAccessKey$/],
  [{ secretAccessKey: "s" }, "StoreRefused", /needs non-empty accessKeyId and secretAccessKey/],
  [{ accessKeyId: "\n", secretAccessKey: "" }, "StoreRefused", /needs non-empty accessKeyId and secretAccessKey/],
  // The Secret may be applied after the store, so the Job waits for it.
  [{}, "ReferenceNotFound", /create the Secret named in the store's spec.s3.credentialsSecretRef$/],
])("a Secret with %o fails with %s", async (files, code, message) => {
  const opening = openStore({ store: "s3://b", s3CredentialsFolder: mountSecret(files) }, testJobDependencies());
  await expect(opening).rejects.toMatchObject({ code, message: expect.stringMatching(message) as string });
});

test("waits for a Secret that is created a few minutes after its store", async () => {
  const folder = mountSecret({});
  let pauses = 0;
  const dependencies = testJobDependencies({
    pause: async () => {
      if (++pauses < 20) return;
      for (const name of ["accessKeyId", "secretAccessKey"]) writeFileSync(join(folder, name), "late");
    },
  });
  expect(await readMountedCredentials(dependencies, folder)).toEqual({ accessKeyId: "late", secretAccessKey: "late" });
  expect(dependencies.lines).toEqual([`waiting for ${folder}: its Secret or ConfigMap does not exist yet`]);
});

test("only the store that references a private CA trusts it", async () => {
  const ca = await TestCA.make(tempFolder(), "private");
  const fake = await fakeS3(undefined, await ca.issue("s3", ["127.0.0.1"]));
  const s3CredentialsFolder = mountSecret({ accessKeyId: "id", secretAccessKey: "secret" });
  const flags = { store: "s3://b", s3Endpoint: fake.endpoint, s3ForcePathStyle: true, s3CredentialsFolder };
  const s3CaFile = join(mountSecret({ "ca.crt": readFileSync(ca.caFile, "utf8") }), "ca.crt");
  const storeWithCA = await openStore({ ...flags, s3CaFile }, testJobDependencies());
  await storeWithCA.put("k", bytesSource(Buffer.from("hello")));
  expect(fake.objects.get("k")?.toString()).toBe("hello");
  const storeWithoutCA = await openStore(flags, testJobDependencies());
  await expect(storeWithoutCA.head("k")).rejects.toMatchObject({
    fault: "Invalid",
    message: expect.stringMatching(
      /; set the store's caCertificateRef to the CA that signed the server's certificate$/,
    ) as string,
  });
  for (const store of [storeWithCA, storeWithoutCA]) store.close();
});

test.each([
  [{}, "ReferenceNotFound", /create the object named in the store's spec.s3.caCertificateRef, with the key ca.crt$/],
  [{ "ca.crt": "AAAA" }, "StoreInvalid", /^the store's ca.crt is not a valid certificate/],
])("a CA mount with %o fails with %s", async (files, code, message) => {
  const opening = openStore({ store: "s3://b", s3CaFile: join(mountSecret(files), "ca.crt") }, testJobDependencies());
  await expect(opening).rejects.toMatchObject({ code, message: expect.stringMatching(message) as string });
});
