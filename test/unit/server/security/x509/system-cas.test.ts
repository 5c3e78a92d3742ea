import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createServer } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { readSystemCAs } from "#/server/security/x509/system-cas.ts";
import { clientTls } from "#/server/security/tls/tls-files.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const pem = ({ caFile }: TestCA): string => readFileSync(caFile, "latin1").trim();

async function setUp() {
  const folder = tempFolder();
  const [fileCA, folderCA] = [await TestCA.make(folder, "one"), await TestCA.make(folder, "two")];
  const store = join(folder, "store");
  mkdirSync(join(store, "a-folder"), { recursive: true });
  writeFileSync(join(store, "two.0"), `# a comment\n${pem(folderCA)}\n${pem(folderCA)}\n`);
  writeFileSync(join(store, "broken.0"), "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
  return { fileCA, folderCA, store };
}

test("reads CAs from SSL_CERT_FILE and SSL_CERT_DIR without duplicates", async () => {
  const { fileCA, folderCA, store } = await setUp();
  const inFile = { SSL_CERT_FILE: fileCA.caFile, SSL_CERT_DIR: "/nowhere" };
  expect(readSystemCAs(inFile)).toEqual([pem(fileCA)]);
  expect(readSystemCAs({ SSL_CERT_FILE: "/nowhere", SSL_CERT_DIR: `/nowhere:${store}` })).toEqual([pem(folderCA)]);
  expect(readSystemCAs({ ...inFile, SSL_CERT_DIR: store })).toEqual([pem(fileCA), pem(folderCA)]);
  expect(readSystemCAs({ SSL_CERT_FILE: "/nowhere", SSL_CERT_DIR: "/nowhere" })).toEqual([]);
});

test("without a CA file, trusts only certificates signed by the system's CAs", async () => {
  const { fileCA, folderCA, store } = await setUp();
  vi.stubEnv("SSL_CERT_FILE", fileCA.caFile);
  vi.stubEnv("SSL_CERT_DIR", join(store, "a-folder"));
  onTestFinished(() => void vi.unstubAllEnvs());
  const connect = clientTls({ certFile: undefined, keyFile: undefined }, silentLogger);
  const connectToServerSignedBy = async (ca: TestCA): Promise<string> => {
    const { certFile, keyFile } = await ca.issue("server", ["127.0.0.1"]);
    const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
    server.on("tlsClientError", () => {});
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
    const { port } = server.address() as { port: number };
    return new Promise((resolve) => {
      const socket = connect({ host: "127.0.0.1", port });
      socket.on("secureConnect", () => {
        if (!socket.destroyed) resolve("trusted");
        socket.destroy();
      });
      socket.on("error", (error) => resolve(error.message));
    });
  };
  expect(await connectToServerSignedBy(fileCA)).toBe("trusted");
  expect(await connectToServerSignedBy(folderCA)).toContain("signed by unknown authority");
});
