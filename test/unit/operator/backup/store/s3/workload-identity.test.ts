import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createSilentServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { openStore, type StoreFlags } from "#/operator/backup/store/open-store.ts";
import { s3StoreError } from "#/operator/backup/store/s3/s3-error.ts";
import { tokenCredentials } from "#/operator/backup/store/s3/token-credentials.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { fakeS3 } from "#/test/support/backup/fake-s3.ts";
import { fakeSts } from "#/test/support/backup/fake-sts.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

afterEach(() => {
  vi.unstubAllEnvs();
});

/** Starts a bucket and an STS server that share a private CA, and writes a token file as kubelet mounts it. */
async function fixture() {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "private");
  const certificate = await ca.issue("server", ["127.0.0.1"]);
  const tokenFile = join(folder, "token");
  writeFileSync(tokenFile, "of-the-pod");
  const [s3, sts] = [await fakeS3(undefined, certificate), await fakeSts(certificate, "of-the-role")];
  const flags = { store: "s3://b", s3Endpoint: s3.endpoint, s3ForcePathStyle: true, s3CaFile: ca.caFile };
  return { s3, sts, tokenFile, flags };
}

async function headMissingObject(flags: StoreFlags): Promise<void> {
  const store = await openStore(flags, testJobDependencies());
  expect(await store.head("k")).toBeUndefined();
  store.close();
}

test("the SDK gets credentials from the settings that EKS injects for a ServiceAccount with a role", async () => {
  const { s3, sts, tokenFile, flags } = await fixture();
  vi.stubEnv("AWS_ROLE_ARN", "arn:aws:iam::111122223333:role/etcd-backups");
  vi.stubEnv("AWS_WEB_IDENTITY_TOKEN_FILE", tokenFile);
  vi.stubEnv("AWS_ENDPOINT_URL_STS", sts.endpoint);
  await headMissingObject(flags);
  expect(Object.fromEntries(sts.requests[0]?.form ?? [])).toMatchObject({
    Action: "AssumeRoleWithWebIdentity",
    RoleArn: "arn:aws:iam::111122223333:role/etcd-backups",
    WebIdentityToken: "of-the-pod",
  });
  expect(s3.requests).toMatchObject([{ accessKeyId: "of-the-role" }]);
});

test("the SDK gets credentials from the settings that EKS Pod Identity injects", async () => {
  const { s3, tokenFile, flags } = await fixture();
  const authorizationHeaders: (string | undefined)[] = [];
  const agent = createServer(({ headers }, response) => {
    authorizationHeaders.push(headers.authorization);
    const Expiration = new Date(Date.now() + 3_600_000).toISOString();
    response.end(JSON.stringify({ AccessKeyId: "of-the-agent", SecretAccessKey: "s", Token: "t", Expiration }));
  });
  await new Promise<void>((resolve) => agent.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void agent.close());
  const { port } = agent.address() as AddressInfo;
  vi.stubEnv("AWS_CONTAINER_CREDENTIALS_FULL_URI", `http://127.0.0.1:${String(port)}/v1/credentials`);
  vi.stubEnv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", tokenFile);
  await headMissingObject(flags);
  expect(authorizationHeaders).toEqual(["of-the-pod"]);
  expect(s3.requests).toMatchObject([{ accessKeyId: "of-the-agent" }]);
});

test("exchanges the token without a role ARN, as MinIO expects, at the exact path that the store specifies", async () => {
  const { s3, sts, tokenFile, flags } = await fixture();
  await headMissingObject({ ...flags, s3StsEndpoint: `${sts.endpoint}/sts/tenant`, s3TokenFile: tokenFile });
  expect(sts.requests.map(({ path }) => path)).toEqual(["/sts/tenant"]);
  expect(sts.requests[0]?.form.get("WebIdentityToken")).toBe("of-the-pod");
  expect(sts.requests[0]?.form.has("RoleArn")).toBe(false);
  expect(s3.requests).toMatchObject([{ accessKeyId: "of-the-role" }]);
});

test("a closed store leaves no connection to the STS server, because an archiver reopens its store for months", async () => {
  const { sts, tokenFile, flags } = await fixture();
  await headMissingObject({ ...flags, s3StsEndpoint: sts.endpoint, s3TokenFile: tokenFile });
  expect(sts.requests).toHaveLength(1);
  await expect.poll(() => sts.openConnections(), { timeout: 5000 }).toBe(0);
});

test("trusts the private CA for the STS server even if the bucket uses plain HTTP", async () => {
  const { sts, tokenFile, flags } = await fixture();
  const plaintextS3 = await fakeS3();
  await headMissingObject({
    ...flags,
    s3Endpoint: plaintextS3.endpoint,
    s3StsEndpoint: sts.endpoint,
    s3TokenFile: tokenFile,
  });
  expect(plaintextS3.requests).toMatchObject([{ accessKeyId: "of-the-role" }]);
});

test("an STS server that accepts the connection but never responds times out, and the error names it", async () => {
  const { tokenFile } = await fixture();
  vi.stubEnv("AWS_REGION", "us-east-1");
  let connections = 0;
  const silent = createSilentServer(() => void connections++);
  await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void silent.close());
  const stsEndpoint = `http://127.0.0.1:${String((silent.address() as AddressInfo).port)}`;
  const error: unknown = await tokenCredentials(nodeDisk, { stsEndpoint, tokenFile, timeoutMs: 500 })().catch(
    (reason: unknown) => reason,
  );
  expect(s3StoreError(error, { description: "bucket b", operation: "looking for k" })).toMatchObject({
    fault: "Unavailable",
    message: expect.stringContaining(`${stsEndpoint} returned no credentials: `) as string,
  });
  await expect.poll(() => connections).toBe(1);
});

test("explains what to configure if the pod has no identity", async () => {
  const { flags } = await fixture();
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  await expect(headMissingObject(flags)).rejects.toMatchObject({
    fault: "AccessDenied",
    message: expect.stringMatching(/; give the store's ServiceAccount a role, or set credentialsSecretRef$/) as string,
  });
});
