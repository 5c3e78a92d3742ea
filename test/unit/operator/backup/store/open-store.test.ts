import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bytesSource } from "../../../../../operator/backup/store/object-store.ts";
import { openStore, objectUri } from "../../../../../operator/backup/store/open-store.ts";
import { readMountedCredentials } from "../../../../../operator/backup/store/s3/s3-credentials.ts";
import { TestAuthority } from "../../../../support/certificates.ts";
import { fakeS3 } from "../../../../support/fake-s3.ts";
import { testWorld } from "../../../../support/job-world.ts";
import { tempFolder } from "../../../../support/temp-folder.ts";

const describe = async (flags: Parameters<typeof openStore>[0]) => (await openStore(flags, testWorld())).description;

/** A Secret as kubelet mounts it: a file for each of its keys. */
function mounted(files: Readonly<Record<string, string>>): string {
  const folder = tempFolder();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

test.each(["b", "s3://", "s3:///prefix", "http://b", "file://relative", "file://", ""])(
  "the store %o is refused",
  async (store) => {
    await expect(openStore({ store }, testWorld())).rejects.toMatchObject({ code: "InvalidArguments" });
  },
);

test("a store is described as a person would find it", async () => {
  const flags = { store: "s3://b/team-a/", s3Endpoint: "http://minio:9000" };
  expect(await describe(flags)).toBe("bucket b at http://minio:9000 under team-a/");
  expect(await describe({ store: "s3://b" })).toBe("bucket b");
  expect(await describe({ store: "file:///backups/etcd" })).toBe("volume at /backups/etcd");
  expect(objectUri(flags, "ns/x/snapshot.db")).toBe("s3://b/team-a/ns/x/snapshot.db");
  expect(objectUri({ store: "file:///backups" }, "k")).toBe("file:///backups/k");
});

test("keys are read from the files of the Secret, whatever an editor has put at their ends", async () => {
  const fake = await fakeS3();
  const s3CredentialsFolder = mounted({ accessKeyId: "of-the-secret\n", secretAccessKey: "secret\n" });
  const flags = { store: "s3://b", s3Endpoint: fake.endpoint, s3ForcePathStyle: true, s3CredentialsFolder };
  const store = await openStore(flags, testWorld());
  expect(await store.head("k")).toBeUndefined();
  store.close();
  expect(fake.requests).toMatchObject([{ accessKeyId: "of-the-secret" }]);
});

test.each([
  [{ accessKeyId: "id" }, "StoreRefused", /its Secret needs non-empty accessKeyId and secretAccessKey$/],
  [{ secretAccessKey: "s" }, "StoreRefused", /needs non-empty accessKeyId and secretAccessKey/],
  [{ accessKeyId: "\n", secretAccessKey: "" }, "StoreRefused", /needs non-empty accessKeyId and secretAccessKey/],
  // It may come with the next apply: that is waited for.
  [{}, "ReferenceNotFound", /create the Secret named in the store's spec.s3.credentialsSecretRef$/],
])("a Secret with %o is %s", async (files, code, message) => {
  const opening = openStore({ store: "s3://b", s3CredentialsFolder: mounted(files) }, testWorld());
  await expect(opening).rejects.toMatchObject({ code, message: expect.stringMatching(message) as string });
});

test("a Secret that is made a few minutes after its store is waited for", async () => {
  const folder = mounted({});
  let pauses = 0;
  const world = testWorld({
    pause: async () => {
      if (++pauses < 20) return;
      for (const name of ["accessKeyId", "secretAccessKey"]) writeFileSync(join(folder, name), "late");
    },
  });
  expect(await readMountedCredentials(world, folder)).toEqual({ accessKeyId: "late", secretAccessKey: "late" });
  expect(world.lines).toEqual([`waiting for ${folder}: its Secret or ConfigMap does not exist yet`]);
});

test("a private authority is trusted for the store that names it, and for no other", async () => {
  const authority = await TestAuthority.make(tempFolder(), "private");
  const fake = await fakeS3(undefined, await authority.issue("s3", ["127.0.0.1"]));
  const s3CredentialsFolder = mounted({ accessKeyId: "id", secretAccessKey: "secret" });
  const flags = { store: "s3://b", s3Endpoint: fake.endpoint, s3ForcePathStyle: true, s3CredentialsFolder };
  const s3CaFile = join(mounted({ "ca.crt": readFileSync(authority.caFile, "utf8") }), "ca.crt");
  const trusting = await openStore({ ...flags, s3CaFile }, testWorld());
  await trusting.put("k", bytesSource(Buffer.from("hello")));
  expect(fake.objects.get("k")?.toString()).toBe("hello");
  const others = await openStore(flags, testWorld());
  await expect(others.head("k")).rejects.toMatchObject({
    fault: "Invalid",
    message: expect.stringMatching(
      /; set the store's caCertificateRef to the CA that signed the server's certificate$/,
    ) as string,
  });
  for (const store of [trusting, others]) store.close();
});

test.each([
  [{}, "ReferenceNotFound", /create the object named in the store's spec.s3.caCertificateRef, with the key ca.crt$/],
  [{ "ca.crt": "AAAA" }, "StoreInvalid", /^the store's ca.crt is not a valid certificate/],
])("an authority of %o is %s", async (files, code, message) => {
  const opening = openStore({ store: "s3://b", s3CaFile: join(mounted(files), "ca.crt") }, testWorld());
  await expect(opening).rejects.toMatchObject({ code, message: expect.stringMatching(message) as string });
});
