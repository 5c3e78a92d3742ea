import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { bytesSource } from "#/operator/backup/store/object-store.ts";
import { openStore } from "#/operator/backup/store/open-store.ts";
import { AZURE_ACCOUNT, startAzurite } from "#/test/support/backup/azurite.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { startEntra, TENANT } from "#/test/support/backup/fake-entra.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

afterEach(() => {
  vi.unstubAllEnvs();
});

test("a Job exchanges its ServiceAccount's token for access, and reports a refusal or an outage of Entra ID", async () => {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "private");
  const certificate = await ca.issue("server", ["127.0.0.1"]);
  const azurite = await startAzurite(tempFolder(), { tls: { ...certificate, caFile: ca.caFile } });
  onTestFinished(() => azurite.stop());
  const entra = await startEntra(certificate);
  const open = async (client: string, assertion: string) => {
    writeFileSync(join(folder, client), assertion);
    vi.stubEnv("AZURE_AUTHORITY_HOST", entra.url);
    vi.stubEnv("AZURE_TENANT_ID", TENANT);
    vi.stubEnv("AZURE_CLIENT_ID", client);
    vi.stubEnv("AZURE_FEDERATED_TOKEN_FILE", join(folder, client));
    const flags = { azureAccount: AZURE_ACCOUNT, azureEndpoint: azurite.endpoint, azureCaFile: ca.caFile };
    const store = await openStore({ store: "az://backups", ...flags }, testJobDependencies());
    onTestFinished(() => store.close());
    return store;
  };

  const store = await open("backups", "of-the-pod");
  await store.put("k", bytesSource(Buffer.from("hello")));
  expect(Buffer.from(await store.read("k", 0, 5)).toString()).toBe("hello");
  expect(entra.forms).toMatchObject([
    { client_id: "backups", scope: expect.stringContaining("https://storage.azure.com/.default") },
  ]);

  await expect((await open("other", "of-another-pod")).head("k")).rejects.toMatchObject({
    fault: "AccessDenied",
    message: expect.stringMatching(
      /\(AADSTS700213: No matching federated identity record found\.\); check the client ID/,
    ),
  });

  entra.stop();
  await expect((await open("third", "of-the-pod")).head("k")).rejects.toMatchObject({
    fault: "Unavailable",
    message: expect.stringMatching(/check that the Job can reach Microsoft Entra ID$/),
  });
});
