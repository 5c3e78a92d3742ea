import { readFileSync } from "node:fs";
import { credentials } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { ServerTls } from "#/server/security/tls/tls-files.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";
import { checkHealth, serveHealth } from "#/test/support/network/health-server.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/** Starts a server, with or without TLS, that records the common name of each caller. */
async function serve(tls: ServerTls | undefined) {
  const names: (string | undefined)[] = [];
  const port = await serveHealth({ tls, onCheck: (call) => names.push(call.peerCommonName()) });
  return { port, names };
}

function channelCredentials(caFile: string, client?: CertificateFiles) {
  const ca = readFileSync(caFile);
  return client
    ? credentials.createSsl(ca, readFileSync(client.keyFile), readFileSync(client.certFile))
    : credentials.createSsl(ca);
}

test("exposes the client's common name only with mutual TLS", async () => {
  const ca = await TestCA.make(tempFolder(), "good");
  const server = await ca.issue("server", ["127.0.0.1", "localhost"]);
  const alice = await ca.issue("client", ["127.0.0.1"], "alice");

  const mutual = await serve(
    new ServerTls({ ...server, trustedCaFile: ca.caFile, clientCertAuth: true }, silentLogger),
  );
  await checkHealth(mutual.port, channelCredentials(ca.caFile, alice));
  expect(mutual.names).toEqual(["alice"]);

  const serverOnly = await serve(new ServerTls(server, silentLogger));
  await checkHealth(serverOnly.port, channelCredentials(ca.caFile));
  expect(serverOnly.names).toEqual([undefined]);

  const plaintext = await serve(undefined);
  await checkHealth(plaintext.port, credentials.createInsecure());
  expect(plaintext.names).toEqual([undefined]);
});
