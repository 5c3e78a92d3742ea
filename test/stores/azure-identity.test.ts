import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { bytesSource } from "../../operator/backup/store/object-store.ts";
import { openStore } from "../../operator/backup/store/open-store.ts";
import { AZURE_ACCOUNT, startAzurite } from "../support/azurite.ts";
import { TestCA, type CertificateFiles } from "../support/certificates.ts";
import { testJobDependencies } from "../support/test-job-dependencies.ts";
import { tempFolder } from "../support/temp-folder.ts";

const TENANT = "11111111-1111-1111-1111-111111111111";

afterEach(() => {
  vi.unstubAllEnvs();
});

function accessToken(): string {
  const now = Math.floor(Date.now() / 1000);
  const issuer = { iss: `https://sts.windows.net/${TENANT}/`, aud: "https://storage.azure.com" };
  const parts = [{ alg: "RS256" }, { ...issuer, iat: now - 60, nbf: now - 60, exp: now + 3600 }, "unchecked"];
  return parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
}

/** Starts a mock of Entra ID that issues an access token for the assertion "of-the-pod". */
async function startEntra({ certFile, keyFile }: CertificateFiles) {
  const forms: Record<string, string>[] = [];
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, (request, response) => {
    const tenant = `https://${String(request.headers.host)}/${TENANT}`;
    const reply = (status: number, body: object) =>
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    if (request.method === "GET") {
      const endpoints = { authorization_endpoint: `${tenant}/authorize`, jwks_uri: `${tenant}/keys` };
      return void reply(200, { ...endpoints, token_endpoint: `${tenant}/oauth2/v2.0/token`, issuer: `${tenant}/v2.0` });
    }
    void text(request).then((body) => {
      const form = Object.fromEntries(new URLSearchParams(body));
      forms.push(form);
      if (form["client_assertion"] === "of-the-pod")
        return reply(200, { token_type: "Bearer", expires_in: 3600, access_token: accessToken() });
      const description = "AADSTS700213: No matching federated identity record found. Trace ID: 1234";
      return reply(401, { error: "invalid_client", error_description: description, error_codes: [700_213] });
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const stop = () => server.close().closeAllConnections();
  onTestFinished(stop);
  return { url: `https://127.0.0.1:${String((server.address() as AddressInfo).port)}/`, forms, stop };
}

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
