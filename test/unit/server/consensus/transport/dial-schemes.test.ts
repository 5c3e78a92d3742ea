import { expect, onTestFinished, test } from "vitest";
import { parseServerUrls } from "#/server/process/config/values/server-url.ts";
import { clientTls, ServerTls } from "#/server/security/tls/tls-files.ts";
import { PeerPort } from "#/server/process/listeners/peer-port.ts";
import type { PeerSecurity } from "#/server/consensus/transport/dial-schemes.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const SCHEMES = { plain: ["http"], both: ["http", "https"], secured: ["https"] } as const;

/** Starts a peer port that accepts the schemes of this mode. Its response states whether the connection used TLS. */
async function startPeerPort(mode: keyof typeof SCHEMES, address: string, tls: ServerTls): Promise<PeerPort> {
  const urls = parseServerUrls(SCHEMES[mode].map((scheme) => `${scheme}://${address}`).join(","));
  if (!urls.ok) throw new Error(urls.reason);
  const port = new PeerPort({ listenPeerUrls: urls.value }, silentLogger, strictGuard);
  await port.listen(tls);
  port.start(({ socket }, response) => void response.end("encrypted" in socket ? "secured" : "plain"));
  onTestFinished(() => {
    port.stop();
  });
  return port;
}

test.each([
  ["by-url-scheme", ["plain", "plain", "fails", "plain"]],
  ["where-possible", ["plain", "secured", "secured", "secured"]],
  ["always", ["fails", "secured", "secured", "secured"]],
] as const satisfies readonly [PeerSecurity, readonly string[]][])(
  "dials a peer that migrates to TLS and then accepts both schemes again, in the mode %s",
  async (security, expected) => {
    const ca = await TestCA.make(tempFolder(), "authority");
    const files = { ...(await ca.issue("member", ["127.0.0.1"])), trustedCaFile: ca.caFile };
    const tls = clientTls(files, silentLogger);
    const client = new PeerClient({ tls, security, clock: new ManualClock(), dialTimeoutMs: 1000 });
    onTestFinished(() => {
      client.close();
    });
    const [port = 0] = await freePorts(1);
    const address = `127.0.0.1:${String(port)}`;
    const call = {
      method: "GET",
      url: `http://${address}`,
      path: "/",
      headers: {},
      timeoutMs: 1000,
      isIdempotent: true,
    } as const;
    const results: string[] = [];
    for (const mode of ["plain", "both", "secured", "both"] as const) {
      const peerPort = await startPeerPort(mode, address, new ServerTls(files, silentLogger));
      results.push(
        await client.call(call).then(
          ({ body }) => body.toString(),
          () => "fails",
        ),
      );
      peerPort.stop();
      // While the peer is down, calls fail with either scheme.
      await expect(client.call(call)).rejects.toThrow();
    }
    expect(results).toEqual(expected);
  },
);

test("a rejected certificate fails the call if TLS is required, and falls back to plaintext if it is optional", async () => {
  const [trustedCA, otherCA] = [await TestCA.make(tempFolder(), "a"), await TestCA.make(tempFolder(), "b")];
  const files = { ...(await trustedCA.issue("member", ["127.0.0.1"])), trustedCaFile: trustedCA.caFile };
  const filesOfOtherCA = { ...(await otherCA.issue("member", ["127.0.0.1"])), trustedCaFile: otherCA.caFile };
  const filesWithUntrustedCertificate = {
    ...(await otherCA.issue("other", ["127.0.0.1"])),
    trustedCaFile: trustedCA.caFile,
  };
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${String(port)}`;
  await startPeerPort("both", address, new ServerTls(files, silentLogger));
  for (const callerFiles of [filesOfOtherCA, filesWithUntrustedCertificate]) {
    const results = (["where-possible", "always"] as const).map(async (security) => {
      const tls = clientTls(callerFiles, silentLogger);
      const client = new PeerClient({ tls, security, clock: new ManualClock(), dialTimeoutMs: 1000 });
      onTestFinished(() => {
        client.close();
      });
      const call = {
        method: "GET",
        url: `http://${address}`,
        path: "/",
        headers: {},
        timeoutMs: 1000,
        isIdempotent: true,
      } as const;
      return client.call(call).then(
        ({ body }) => body.toString(),
        () => "fails",
      );
    });
    expect(await Promise.all(results)).toEqual(["plain", "fails"]);
  }
});
