import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import type { CertificateFiles } from "./certificates.ts";

/** As much of a Security Token Service as gives keys for tokens. */
export interface FakeSts {
  readonly endpoint: string;
  /** What was asked, and where. */
  readonly requests: readonly { readonly path: string; readonly form: URLSearchParams }[];
}

/** Starts one that gives a key id for every token; it ends with the test. */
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
