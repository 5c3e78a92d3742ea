import { expect, onTestFinished, test } from "vitest";
import { AzureStore } from "#/operator/backup/store/azure/azure-store.ts";
import { S3Store } from "#/operator/backup/store/s3/s3-store.ts";
import { scriptedServer } from "#/test/support/network/scripted-server.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";

const STORES = {
  S3: {
    open: (endpoint) => {
      const credentials = { accessKeyId: "id", secretAccessKey: "secret" };
      const options = { bucket: "b", endpoint, region: undefined, forcePathStyle: true, credentials };
      return new S3Store(options, testJobDependencies());
    },
    page: (key, end) => `<ListBucketResult><Contents><Key>${key}</Key></Contents>${end}</ListBucketResult>`,
  },
  Azure: {
    open: (endpoint) => {
      const credential = { accountKey: btoa("key") };
      return new AzureStore({ account: "a", container: "c", endpoint, credential }, testJobDependencies());
    },
    page: (key, end) =>
      `<EnumerationResults><Blobs><Blob><Name>${key}</Name><Properties/></Blob></Blobs>${end}</EnumerationResults>`,
  },
};

/** Lists a store whose pages hold one key each, and end with these elements. */
async function list(kind, ends) {
  const { open, page } = STORES[kind];
  const server = await scriptedServer(ends.map((end, index) => ({ body: page(`k${index}`, end) })));
  const store = open(server.url);
  onTestFinished(() => store.close());
  return (await Array.fromAsync(store.list("k"))).map(({ key }) => key);
}

const token = (text) => `<NextContinuationToken>${text}</NextContinuationToken>`;
const marker = (text) => `<NextMarker>${text}</NextMarker>`;
const [MORE, LAST] = [true, false].map((value) => `<IsTruncated>${value}</IsTruncated>`);

test.each([
  ["S3", "no token", [MORE + token("a"), LAST]],
  ["S3", "an empty token", [MORE + token("a"), LAST + token("")]],
  ["S3", "an empty token and no IsTruncated", [token("a"), token("")]],
  ["S3", "the previous token, although it is not truncated", [MORE + token("a"), LAST + token("a")]],
  ["Azure", "no marker", [marker("a"), ""]],
  ["Azure", "an empty marker", [marker("a"), marker("")]],
])("a listing of %s ends at a page with %s", async (kind, _, ends) => {
  expect(await list(kind, ends)).toEqual(["k0", "k1"]);
});

test.each([
  ["S3", "a truncated page has no token", [MORE], "gave no token"],
  ["S3", "a truncated page has an empty token", [MORE + token("")], "gave no token"],
  ["S3", "a token is repeated", ["a", "a"].map((text) => MORE + token(text)), "repeated"],
  ["S3", "an earlier token returns", ["a", "b", "a"].map((text) => MORE + token(text)), "repeated"],
  ["Azure", "a marker is repeated", ["a", "a"].map(marker), "repeated"],
])("a listing of %s fails if %s", async (kind, _, ends, cause) => {
  await expect(list(kind, ends)).rejects.toMatchObject({
    fault: "Unexpected",
    message: expect.stringContaining(cause),
  });
});
