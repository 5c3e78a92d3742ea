import { execFile, spawn } from "node:child_process";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { ensureSelfSignedCertificate } from "#/server/security/x509/self-signed.ts";
import { errorIgnoringPort } from "#/test/support/tls/error-ignoring-port.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { listenTls, serverOptions } from "#/test/support/tls/tls-port.ts";

const curl = promisify(execFile);

async function createCertificates() {
  const ca = await TestCA.make(tempFolder(), "good");
  return { ca, server: await ca.issue("server", ["127.0.0.1", "localhost"]) };
}

test("curl accepts a self-signed certificate only with --cacert or --insecure", async () => {
  const files = await ensureSelfSignedCertificate({
    folder: tempFolder(),
    hosts: ["127.0.0.1"],
    validityYears: 1,
    clock: nodeClock,
    logger: silentLogger,
  });
  const server = createServer(serverOptions(files), (_request, response) => response.end("hello"));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const url = `https://127.0.0.1:${String((server.address() as AddressInfo).port)}/`;
  const commonArgs = ["--silent", "--show-error", "--max-time", "60"];
  expect((await curl("curl", [...commonArgs, "--cacert", files.certFile, url])).stdout).toBe("hello");
  expect((await curl("curl", [...commonArgs, "--insecure", url])).stdout).toBe("hello");
  await expect(curl("curl", [...commonArgs, url])).rejects.toThrow();
});

test("curl is served with a client certificate and refused without", async () => {
  const { ca, server } = await createCertificates();
  const { port } = await listenTls({ ...server, trustedCaFile: ca.caFile, clientCertAuth: true });
  const clientCertificate = await ca.issue("client", []);
  const url = `https://127.0.0.1:${String(port)}/`;
  const commonArgs = ["--silent", "--show-error", "--http1.1", "--max-time", "60", "--cacert", ca.caFile];
  const { stdout } = await curl("curl", [
    ...commonArgs,
    "--cert",
    clientCertificate.certFile,
    "--key",
    clientCertificate.keyFile,
    url,
  ]);
  expect(stdout).toBe("hello");
  await expect(curl("curl", [...commonArgs, url])).rejects.toThrow();
});

test("a flood of TLS key updates closes the connection", async () => {
  const { port, closeErrors } = await errorIgnoringPort((await createCertificates()).server);
  const client = spawn("openssl", ["s_client", "-connect", `127.0.0.1:${String(port)}`], {
    stdio: ["pipe", "ignore", "ignore"],
  });
  client.stdin.on("error", () => undefined);
  const keyUpdateTimer = setInterval(() => client.stdin.write("k\n"), 5);
  onTestFinished(() => {
    clearInterval(keyUpdateTimer);
    client.kill();
  });
  await expect.poll(() => closeErrors).toEqual(["tls: too many non-advancing records"]);
});
