import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { atEnd } from "../harness/lifetime.ts";
import type { CertificateFiles } from "../tls/certificates.ts";

const EXPIRED_TOKEN = "<ErrorResponse><Error><Code>ExpiredTokenException</Code></Error></ErrorResponse>";

/** A minimal Security Token Service that exchanges tokens for access keys. */
export interface FakeSts {
  readonly endpoint: string;
  /** The path and the form of each request received. */
  readonly requests: readonly { readonly path: string; readonly form: URLSearchParams }[];
  openConnections(): Promise<number>;
}

/** Returns the access key for a token, or undefined to refuse the token. */
export type KeyIssuer = (token: string) => { readonly accessKeyId: string; readonly expiresMs: number } | undefined;

/**
 * Starts a fake service, which stops at the end of the test. A string as `issuer` is the access key ID that any token
 * gets for an hour.
 */
export async function fakeSts(tls: CertificateFiles, issuer: string | KeyIssuer): Promise<FakeSts> {
  const requests: { path: string; form: URLSearchParams }[] = [];
  const server = createServer({
    cert: readFileSync(tls.certFile),
    key: readFileSync(tls.keyFile),
    keepAliveTimeout: 0,
  });
  server.on("request", (request, response) => {
    let body = "";
    request.on("data", (chunk: Buffer) => (body += chunk.toString()));
    request.once("end", () => {
      const form = new URLSearchParams(body);
      requests.push({ path: request.url ?? "", form });
      const key =
        typeof issuer === "string"
          ? { accessKeyId: issuer, expiresMs: Date.now() + 3_600_000 }
          : issuer(form.get("WebIdentityToken") ?? "");
      if (!key) return void response.writeHead(400).end(EXPIRED_TOKEN);
      const expiration = new Date(key.expiresMs).toISOString();
      const keys = `<AccessKeyId>${key.accessKeyId}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>`;
      const credentials = `<Credentials>${keys}<Expiration>${expiration}</Expiration></Credentials>`;
      const result = `<AssumeRoleWithWebIdentityResult>${credentials}</AssumeRoleWithWebIdentityResult>`;
      response.writeHead(200, { "content-type": "text/xml" });
      response.end(`<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>`);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => {
    server.closeAllConnections();
    server.close();
  });
  return {
    endpoint: `https://127.0.0.1:${String((server.address() as AddressInfo).port)}`,
    requests,
    openConnections: promisify(server.getConnections.bind(server)),
  };
}
