import { expect, onTestFinished, test } from "vitest";
import { parseServerUrls } from "../../../server/config/values/server-url.ts";
import { clientTls, ServerTls } from "../../../server/host/tls/tls-files.ts";
import { PeerPort } from "../../../server/main/listeners/peer-port.ts";
import type { PeerSecurity } from "../../../server/transport/dial-schemes.ts";
import { PeerClient } from "../../../server/transport/peer-client.ts";
import { TestAuthority } from "../../support/certificates.ts";
import { freePorts } from "../../support/free-ports.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { silentLogger } from "../../support/peer-member.ts";
import { strictGuard } from "../../support/strict-guard.ts";
import { tempFolder } from "../../support/temp-folder.ts";

const SCHEMES = { plain: ["http"], both: ["http", "https"], secured: ["https"] } as const;

/** A peer port that takes connections with these schemes, and says how it was called. */
async function peerPort(takes: keyof typeof SCHEMES, address: string, tls: ServerTls): Promise<PeerPort> {
  const urls = parseServerUrls(SCHEMES[takes].map((scheme) => `${scheme}://${address}`).join(","));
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
  "a peer that goes over to TLS, and half of the way back, is called %s",
  async (security, expected) => {
    const authority = await TestAuthority.make(tempFolder(), "authority");
    const files = { ...(await authority.issue("member", ["127.0.0.1"])), trustedCaFile: authority.caFile };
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
    const seen: string[] = [];
    for (const takes of ["plain", "both", "secured", "both"] as const) {
      const served = await peerPort(takes, address, new ServerTls(files, silentLogger));
      seen.push(
        await client.call(call).then(
          ({ body }) => body.toString(),
          () => "fails",
        ),
      );
      served.stop();
      // As long as nobody is there, nobody is understood either.
      await expect(client.call(call)).rejects.toThrow();
    }
    expect(seen).toEqual(expected);
  },
);

test("certificates that are refused keep members apart where TLS is wanted, not where it is possible", async () => {
  const [ours, theirs] = [await TestAuthority.make(tempFolder(), "a"), await TestAuthority.make(tempFolder(), "b")];
  const files = { ...(await ours.issue("member", ["127.0.0.1"])), trustedCaFile: ours.caFile };
  const foreign = { ...(await theirs.issue("member", ["127.0.0.1"])), trustedCaFile: theirs.caFile };
  const untrusted = { ...(await theirs.issue("other", ["127.0.0.1"])), trustedCaFile: ours.caFile };
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${String(port)}`;
  await peerPort("both", address, new ServerTls(files, silentLogger));
  for (const caller of [foreign, untrusted]) {
    const answers = (["where-possible", "always"] as const).map(async (security) => {
      const tls = clientTls(caller, silentLogger);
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
    expect(await Promise.all(answers)).toEqual(["plain", "fails"]);
  }
});
