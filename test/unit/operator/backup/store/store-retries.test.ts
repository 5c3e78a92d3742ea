import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { azureStoreError } from "#/operator/backup/store/azure/azure-error.ts";
import { azureIdentity } from "#/operator/backup/store/azure/azure-identity.ts";
import { openStore } from "#/operator/backup/store/open-store.ts";
import { startEntra, TENANT } from "#/test/support/backup/fake-entra.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { scriptedServer } from "#/test/support/network/scripted-server.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

// A store retries at least what its vendor's SDKs retry.

afterEach(() => {
  vi.unstubAllEnvs();
});

const s3Error = (status, code) => ({ status, body: `<Error><Code>${code}</Code><Message>no</Message></Error>` });
const stsError = (status, code) => ({ status, body: `<ErrorResponse>${s3Error(status, code).body}</ErrorResponse>` });
const CREDENTIALS = {
  body: `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
    <AccessKeyId>a</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>2100-01-01T00:00:00Z</Expiration>
    </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
};
const MISSING = s3Error(404, "NoSuchKey");

function writeToken() {
  const file = join(tempFolder(), "token");
  writeFileSync(file, "of-the-pod");
  return file;
}

/** Looks up an object, with credentials from an STS server. Both servers send the given responses. */
async function lookUp(stsResponses, s3Responses) {
  const [sts, s3] = [await scriptedServer(stsResponses), await scriptedServer(s3Responses)];
  const flags = { store: "s3://b", s3Endpoint: s3.url, s3ForcePathStyle: true };
  const store = await openStore({ ...flags, s3StsEndpoint: sts.url, s3TokenFile: writeToken() }, testJobDependencies());
  onTestFinished(() => store.close());
  return store.head("k");
}

test.each(["InvalidIdentityToken", "IDPCommunicationError", "Throttling", "RequestLimitExceeded"])(
  "%s with status 400 from STS is retried",
  async (code) => expect(await lookUp([stsError(400, code), CREDENTIALS], [MISSING])).toBeUndefined(),
);

test.each([
  [400, "ExpiredTokenException"],
  [403, "AccessDenied"],
  [403, "IDPRejectedClaim"],
])("%i %s from STS is not retried", async (status, code) => {
  await expect(lookUp([stsError(status, code), CREDENTIALS], [MISSING])).rejects.toMatchObject({
    fault: "AccessDenied",
  });
});

test("a token that STS keeps refusing is reported with a remedy", async () => {
  await expect(lookUp(Array(6).fill(stsError(400, "InvalidIdentityToken")), [])).rejects.toThrow(
    /InvalidIdentityToken.*if this persists, check .*identity provider/,
  );
});

test.each([
  [400, "RequestTimeout"],
  [400, "RequestTimeoutException"],
  [400, "ThrottlingException"],
  [403, "RequestThrottled"],
  [409, "PriorRequestNotComplete"],
  [503, "SlowDown"],
])("%i %s from S3 is retried", async (status, code) => {
  expect(await lookUp([CREDENTIALS], [s3Error(status, code), MISSING])).toBeUndefined();
});

test("a skewed clock is retried once the SDK has corrected it, and reported if that does not help", async () => {
  const headers = { date: new Date(Date.now() + 3_600_000).toUTCString() };
  const skewed = { ...s3Error(403, "RequestTimeTooSkewed"), headers };
  expect(await lookUp([CREDENTIALS], [skewed, { ...MISSING, headers }])).toBeUndefined();
  await expect(
    lookUp(
      [CREDENTIALS],
      Array.from({ length: 6 }, () => skewed),
    ),
  ).rejects.toThrow("synchronize the clocks");
});

test.each(["ETIMEDOUT", "ESOCKETTIMEDOUT", "ECONNREFUSED", "ECONNRESET", "ENOENT", "ENOTFOUND", "TIMEOUT", "EPIPE"])(
  "%s from Azure's SDK is retried",
  (code) => {
    const error = Object.assign(new Error("failed"), { name: "RestError", code });
    expect(azureStoreError(error, { description: "c", operation: "o" })).toMatchObject({ fault: "Unavailable" });
  },
);

test.each([
  [400, "AccessDenied"],
  [408, "Unavailable"],
  [429, "Unavailable"],
  [500, "Unavailable"],
  [503, "Unavailable"],
])("an AADSTS code with status %i from Entra ID counts as %s", async (status, fault) => {
  const ca = await TestCA.make(tempFolder(), "private");
  const entra = await startEntra(await ca.issue("server", ["127.0.0.1"]));
  entra.failWith(status);
  vi.stubEnv("AZURE_AUTHORITY_HOST", entra.url);
  vi.stubEnv("AZURE_TENANT_ID", TENANT);
  vi.stubEnv("AZURE_CLIENT_ID", `client-${status}`);
  vi.stubEnv("AZURE_FEDERATED_TOKEN_FILE", writeToken());
  const identity = azureIdentity({ ca: readFileSync(ca.caFile, "utf8") });
  await expect(identity.getToken("https://storage.azure.com/.default")).rejects.toMatchObject({ fault });
  expect(entra.forms).toHaveLength(1);
});
