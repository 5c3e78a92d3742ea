import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

async function dial(url) {
  const socket = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => undefined);
  onTestFinished(() => void socket.destroy());
  await once(socket, "connect");
  return socket.resume();
}

/** Returns the seconds until the server's side of a connection sends its first keepalive probe. */
function keepaliveSeconds({ localPort, remotePort }) {
  const line = execFileSync("ss", ["-Htno", `sport = :${remotePort} and dport = :${localPort}`], { encoding: "utf8" });
  return Number(/keepalive,(\d+)sec/.exec(line)?.[1]);
}

test.each([0, 2])("a member with %i I/O threads keeps sockets alive, and logs no health check", async (threads) => {
  const ca = await TestCA.make(tempFolder(), "ca");
  const tls = { caFile: ca.caFile, ...(await ca.issue("root", ["127.0.0.1", "localhost"])) };
  const metricsUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [`--listen-metrics-urls=${metricsUrl}`, `--io-threads=${threads}`];
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, tls, flags });
  const member = cluster.member(0);

  for (const url of [member.clientUrl, member.peerUrl, metricsUrl]) {
    const socket = await dial(url);
    await expect.poll(() => keepaliveSeconds(socket)).toBeLessThanOrEqual(30);
    socket.resetAndDestroy();
  }

  const [authority, cert, key] = [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file));
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"]) {
    for (const close of [(raw) => raw.resetAndDestroy(), (raw) => raw.destroy(), (_, secure) => secure.end()]) {
      const socket = await dial(member.clientUrl);
      const secure = connectTls({ socket, servername: "localhost", ca: authority, cert, key, maxVersion });
      await once(secure.on("error", () => undefined).resume(), "secureConnect");
      close(socket, secure);
    }
  }
  // This rejection is real. It comes last, so the log has every earlier one.
  (await dial(member.clientUrl)).write("GET / HTTP/1.1\r\n\r\n");
  await member.logged("rejected connection");
  await member.stop();
  expect(readFileSync(member.logPath, "utf8").match(/.*rejected connection.*/g)).toHaveLength(1);
});
