import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { SMALL_MACHINE } from "./greedy-clients.ts";

const ADDRESS = { host: "127.0.0.1", localAddress: "127.0.0.2" };
const tlsRecord = (content: Buffer): Buffer => Buffer.concat([Buffer.from("1603014000", "hex"), content]);
/** The first 112 KiB of a TLS ClientHello that declares a length of 128 KiB. */
const INCOMPLETE_HELLO = Buffer.concat([
  tlsRecord(Buffer.concat([Buffer.from("0101ff00", "hex")], 16_384)),
  ...Array.from({ length: 6 }, () => tlsRecord(Buffer.alloc(16_384))),
]);

async function startSmallMember() {
  const ca = await TestCA.make(tempFolder(), "good");
  const tls = { caFile: ca.caFile, ...(await ca.issue("member", ["127.0.0.1", "localhost"])) };
  const cluster = await startCluster({
    binary: serverBinary("kvorum"),
    size: 1,
    tls,
    wrapper: () => SMALL_MACHINE,
  });
  return { member: cluster.member(0), tls };
}

function holdOpen<T extends Socket>(socket: T): T {
  onTestFinished(() => void socket.destroy());
  return socket.on("error", () => undefined).resume();
}

const countOpen = (sockets: readonly Socket[]): number => sockets.filter(({ destroyed }) => !destroyed).length;

test.each(["clientUrl", "peerUrl"] as const)(
  "unfinished TLS handshakes at the %s are limited to a share of the memory",
  async (url) => {
    const { member } = await startSmallMember();
    const port = Number(new URL(member[url]).port);
    const clients = Array.from({ length: 300 }, () => holdOpen(connect({ ...ADDRESS, port })));
    for (const client of clients) client.write(INCOMPLETE_HELLO);
    await expect.poll(() => countOpen(clients), { timeout: 30_000 }).toBeLessThan(150);
    await member.client.put("key", "value", 30_000);
  },
);

test("connections that go silent after their first bytes are limited to a share of the memory", async () => {
  const { member, tls } = await startSmallMember();
  const port = Number(new URL(member.clientUrl).port);
  const tlsOptions = { cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile), rejectUnauthorized: false };
  for (let count = 0; count < 1700; count++) {
    const idle = holdOpen(connectTls({ ...tlsOptions, socket: connect({ ...ADDRESS, port }) }));
    await Promise.race([once(idle, "secureConnect"), once(idle, "close")]).catch(() => undefined);
    idle.write("GET");
  }
  await member.logged(`"remote-host":"127.0.0.2"`, 10_000);
  await member.client.put("key", "value", 30_000);
});
