import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { atEnd } from "../harness/lifetime.ts";
import type { CertificateFiles } from "../tls/certificates.ts";

export const TENANT = "11111111-1111-1111-1111-111111111111";

function accessToken(lifetimeSeconds: number): string {
  const now = Math.floor(Date.now() / 1000);
  const issuer = { iss: `https://sts.windows.net/${TENANT}/`, aud: "https://storage.azure.com" };
  const parts = [
    { alg: "RS256" },
    { ...issuer, iat: now - 60, nbf: now - 60, exp: now + lifetimeSeconds },
    "unchecked",
  ];
  return parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
}

/** Starts a mock of Entra ID that issues an access token for the assertion "of-the-pod". */
export async function startEntra({ certFile, keyFile }: CertificateFiles, lifetimeSeconds = 3600) {
  const forms: Record<string, string>[] = [];
  let failureStatus: number | undefined;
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
      if (failureStatus !== undefined)
        return reply(failureStatus, { error: "failed", error_description: "AADSTS90033: A failure." });
      if (form["client_assertion"] === "of-the-pod")
        return reply(200, {
          token_type: "Bearer",
          expires_in: lifetimeSeconds,
          access_token: accessToken(lifetimeSeconds),
        });
      const description = "AADSTS700213: No matching federated identity record found. Trace ID: 1234";
      return reply(401, { error: "invalid_client", error_description: description, error_codes: [700_213] });
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const stop = () => server.close().closeAllConnections();
  atEnd(stop);
  const failWith = (status: number) => void (failureStatus = status);
  return { url: `https://127.0.0.1:${String((server.address() as AddressInfo).port)}/`, forms, failWith, stop };
}
