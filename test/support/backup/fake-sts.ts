import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import type { CertificateFiles } from "../tls/certificates.ts";

/** A minimal Security Token Service that exchanges tokens for access keys. */
export interface FakeSts {
  readonly endpoint: string;
  /** The path and the form of each request received. */
  readonly requests: readonly { readonly path: string; readonly form: URLSearchParams }[];
}

/** Starts a fake service that returns the given access key ID for any token. It stops at the end of the test. */
export async function fakeSts(tls: CertificateFiles, accessKeyId: string): Promise<FakeSts> {
  const requests: { path: string; form: URLSearchParams }[] = [];
  const server = createServer({ cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile) });
  server.on("request", (request, response) => {
    let body = "";
    request.on("data", (chunk: Buffer) => (body += chunk.toString()));
    request.once("end", () => {
      requests.push({ path: request.url ?? "", form: new URLSearchParams(body) });
      const expiration = new Date(Date.now() + 3_600_000).toISOString();
      const keys = `<AccessKeyId>${accessKeyId}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>`;
      const credentials = `<Credentials>${keys}<Expiration>${expiration}</Expiration></Credentials>`;
      const result = `<AssumeRoleWithWebIdentityResult>${credentials}</AssumeRoleWithWebIdentityResult>`;
      response.writeHead(200, { "content-type": "text/xml" });
      response.end(`<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>`);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { endpoint: `https://127.0.0.1:${String((server.address() as AddressInfo).port)}`, requests };
}
