import { execFile, spawn } from "node:child_process";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { nodeClock } from "../../../server/host/node-clock.ts";
import { selfSigned } from "../../../server/host/x509/self-signed.ts";
import { carelessPort } from "../../support/careless-port.ts";
import { TestAuthority } from "../../support/certificates.ts";
import { silentLogger } from "../../support/peer-member.ts";
import { tempFolder } from "../../support/temp-folder.ts";
import { listenTls, serverOptions } from "../../support/tls-port.ts";

const curl = promisify(execFile);

async function chain() {
  const authority = await TestAuthority.make(tempFolder(), "good");
  return { authority, server: await authority.issue("server", ["127.0.0.1", "localhost"]) };
}

test("curl trusts a self-signed certificate when it is told to, and not otherwise", async () => {
  const files = await selfSigned({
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
  const base = ["--silent", "--show-error", "--max-time", "60"];
  expect((await curl("curl", [...base, "--cacert", files.certFile, url])).stdout).toBe("hello");
  expect((await curl("curl", [...base, "--insecure", url])).stdout).toBe("hello");
  await expect(curl("curl", [...base, url])).rejects.toThrow();
});

test("curl is served with a client certificate and refused without", async () => {
  const { authority, server } = await chain();
  const { port } = await listenTls({ ...server, trustedCaFile: authority.caFile, clientCertAuth: true });
  const own = await authority.issue("client", []);
  const url = `https://127.0.0.1:${String(port)}/`;
  const base = ["--silent", "--show-error", "--http1.1", "--max-time", "60", "--cacert", authority.caFile];
  const { stdout } = await curl("curl", [...base, "--cert", own.certFile, "--key", own.keyFile, url]);
  expect(stdout).toBe("hello");
  await expect(curl("curl", [...base, url])).rejects.toThrow();
});

test("a flood of key updates ends its connection", async () => {
  const { port, ends } = await carelessPort((await chain()).server);
  const client = spawn("openssl", ["s_client", "-connect", `127.0.0.1:${String(port)}`], {
    stdio: ["pipe", "ignore", "ignore"],
  });
  client.stdin.on("error", () => undefined);
  const typing = setInterval(() => client.stdin.write("k\n"), 5);
  onTestFinished(() => {
    clearInterval(typing);
    client.kill();
  });
  await expect.poll(() => ends).toEqual(["tls: too many non-advancing records"]);
});
