import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import { mayWantTickets } from "#/server/security/tls/handshake-screen.ts";
import { KEY_LIFETIME_MS, rotatingTicketKeys } from "#/server/security/tls/session-tickets.ts";
import { ServerTls } from "#/server/security/tls/tls-files.ts";
import { IoThread } from "#/server/process/io-threads/io-thread.ts";
import { tlsPeerOf } from "#/server/lib/rpc/tls-peer.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { CA_EXTENSION, forge, party } from "#/test/support/tls/forged-certificates.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const pemsOf = ({ certFile, keyFile }) => ({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
const respondWithUser = (socket) => socket.end(tlsPeerOf(socket).commonName ?? "anonymous");
const accepted = (user, isResumed) => expect.objectContaining({ user, isResumed });

const VARIANTS = [
  ["TLSv1.3", 0],
  ["TLSv1.2", 0],
  ["TLSv1.3", 2],
  ["TLSv1.2", 2],
];

describe.each(VARIANTS.slice(0, searchSize(VARIANTS.length)))("%s with %i I/O threads", (maxVersion, threadCount) => {
  async function setUp(rules = {}) {
    const folder = tempFolder();
    const ca = await TestCA.make(folder, "ca");
    const [trustedCaFile, crlFile] = [join(folder, "trusted.pem"), join(folder, "crl")];
    copyFileSync(ca.caFile, trustedCaFile);
    await ca.revoke(crlFile, []);
    const files = { ...(await ca.issue("server", ["127.0.0.1"])), trustedCaFile, crlFile, ...rules };
    const aliceFiles = await ca.issue("alice", []);
    return { folder, ca, files, aliceFiles, alice: pemsOf(aliceFiles), ...(await listen(files)) };
  }

  /** Opens a port that responds with its client's name. Its threads take turns. */
  async function listen(files) {
    const rejections = [];
    const onRejected = (error) => rejections.push(error.message);
    const tls = new ServerTls(files, silentLogger);
    const guard = { recordBug: (fields) => expect.unreachable(JSON.stringify(fields)) };
    const options = { name: "io", tls, accounts: new SocketAccounts(), guard, onRejected, onFatal: expect.unreachable };
    const threads = Array.from({ length: threadCount }, () => new IoThread(options));
    let count = 0;
    const delegate = threadCount > 0 ? (socket) => threads[count++ % threadCount].delegate(socket, "tls") : undefined;
    const listener = new SharedListener({ guard: strictGuard, http1: respondWithUser, onRejected }, tls, { delegate });
    await listener.listen({ host: "127.0.0.1", port: 0 });
    onTestFinished(() => listener.stopAccepting());

    async function visit(clientOptions) {
      const socket = connect({
        port: listener.port(),
        host: "127.0.0.1",
        maxVersion,
        rejectUnauthorized: false,
        ...clientOptions,
      });
      const outcome = { user: "", isResumed: false, session: undefined };
      socket.on("secureConnect", () => (outcome.isResumed = socket.isSessionReused()));
      socket.on("session", (session) => (outcome.session = session));
      // Node reports no session above 10 KiB, which other clients would resume.
      socket.once("data", () => (outcome.session ??= socket.getSession()));
      socket.on("data", (chunk) => (outcome.user += chunk)).write("G");
      await once(socket, "close").catch(() => undefined);
      return outcome;
    }

    /** Shows the client's certificates to every thread, and returns a session that has been resumed once. */
    async function logIn(pems) {
      await visit(pems);
      const { session } = await visit(pems);
      expect((await visit({ session })).isResumed).toBe(true);
      return session;
    }

    async function expectRefusal(clientOptions, reason) {
      for (let turn = 0; turn < 2; turn++) {
        expect((await visit(clientOptions)).user).toBe("");
        await expect.poll(() => rejections.splice(0)).toEqual([expect.stringMatching(reason)]);
      }
    }
    return { tls, visit, logIn, expectRefusal };
  }

  test("a resumed session keeps its user, on every thread", async () => {
    const { ca, alice, visit, logIn } = await setUp();
    const bob = pemsOf(await ca.issue("bob", []));
    const sessions = { alice: await logIn(alice), bob: await logIn(bob) };
    for (const user of ["alice", "alice", "bob", "bob", "alice"]) {
      const outcome = await visit({ session: sessions[user] });
      expect(outcome).toEqual(accepted(user, true));
      sessions[user] = outcome.session ?? sessions[user];
    }
  });

  test("a revoked certificate is refused, and its client can continue with a new one", async () => {
    const { ca, files, alice, aliceFiles, visit, logIn, expectRefusal } = await setUp();
    const session = await logIn(alice);
    await ca.revoke(files.crlFile, [aliceFiles]);
    await expectRefusal({ ...alice, session }, /serial \w+ revoked/);
    expect(await visit({ ...pemsOf(await ca.issue("renewed", [])), session })).toEqual(accepted("renewed", false));
  });

  test("a chain with an intermediate CA resumes until that CA is revoked", async () => {
    const { folder, ca, files, visit, logIn, expectRefusal } = await setUp();
    const [root, middle, carol] = ["root", "middle", "carol"].map(party);
    writeFileSync(files.trustedCaFile, forge(root, root, [CA_EXTENSION]));
    const middlePem = forge(middle, root, [CA_EXTENSION], 77);
    const pems = {
      cert: forge(carol, middle, []) + middlePem,
      key: carol.privateKey.export({ type: "pkcs8", format: "pem" }),
    };
    const session = await logIn(pems);
    expect(await visit({ session })).toEqual(accepted("carol", true));
    writeFileSync(join(folder, "middle.pem"), middlePem);
    await ca.revoke(files.crlFile, [{ certFile: join(folder, "middle.pem") }]);
    await expectRefusal({ ...pems, session }, /serial 4d revoked/);
  });

  test("a certificate of a replaced CA is refused", async () => {
    const { folder, files, alice, logIn, expectRefusal } = await setUp();
    const session = await logIn(alice);
    copyFileSync((await TestCA.make(folder, "other")).caFile, files.trustedCaFile);
    await expectRefusal({ ...alice, session }, /unknown authority/);
  });

  test("a certificate that has expired is refused", async () => {
    const { ca, visit, logIn } = await setUp();
    // The threads have their own clocks, so the certificate must really expire. They have started after two visits.
    for (let turn = 0; turn < 2; turn++) await visit({});
    const notAfter = new Date(Date.now() + 3000);
    const pems = pemsOf(await ca.issue("brief", [], "brief", undefined, notAfter));
    const session = await logIn(pems);
    await expect.poll(async () => (await visit({ session })).user, { timeout: 6000, interval: 250 }).toBe("");
    expect(await visit({ ...pems, session })).toEqual(accepted("", false));
    expect(Date.now()).toBeGreaterThan(notAfter.getTime() - 1000);
  });

  test("a name that is not allowed is refused, with the session of a refused connection or of an earlier process", async () => {
    const { files, alice, logIn } = await setUp();
    const earlier = await logIn(alice);
    const { visit, expectRefusal } = await listen({ ...files, allowedCommonNames: ["bob"] });
    await expectRefusal({ ...alice, session: earlier }, /authentication failed/);
    const { session } = await visit(alice);
    expect(await visit({ session })).toEqual(accepted("", true));
  });

  test("a client whose certificate would not fit into its next hello can reconnect", async () => {
    const { ca, visit } = await setUp();
    const hosts = Array.from({ length: 400 }, (_, index) => `service-${index}.namespace.svc.cluster.example.com`);
    const pems = pemsOf(await ca.issue("wide", hosts));
    let session;
    for (let turn = 0; turn < 3; turn++) {
      const outcome = await visit({ ...pems, session });
      expect(outcome).toEqual(accepted("wide", false));
      session = outcome.session ?? session;
    }
  });

  test("new keys end the sessions", async () => {
    const { tls, alice, visit, logIn } = await setUp();
    const session = await logIn(alice);
    tls.ticketKeys.set(rotatingTicketKeys());
    expect(await visit({ session })).toEqual(accepted("", false));
    expect(await visit({ ...alice, session })).toEqual(accepted("alice", false));
  });

  test("a port that asks for no certificates resumes sessions too", async () => {
    const { visit, logIn } = await setUp({ trustedCaFile: undefined });
    expect(await visit({ session: await logIn({}) })).toEqual(accepted("anonymous", true));
  });
});

test("the keys change every hour", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const keys = rotatingTicketKeys();
  for (let hour = 0; hour < 2; hour++) {
    const before = keys.slice();
    vi.advanceTimersByTime(KEY_LIFETIME_MS);
    expect(keys.slice()).not.toEqual(before);
  }
});

/** Returns a record with a hello that has one empty extension. */
const helloWith = (extension) =>
  Buffer.from(
    `1603010033 0100002f 0303 ${"00".repeat(32)} 00 00021301 0100 0004 ${extension}0000`.replaceAll(" ", ""),
    "hex",
  );

test.each([
  ["asks for TLS 1.2 tickets", helloWith("0023"), true],
  ["asks for TLS 1.3 tickets", helloWith("002d"), true],
  ["asks for none", helloWith("0017"), false],
  ["is incomplete", helloWith("0017").subarray(0, -1), true],
])("tickets are prepared unless the client is known not to use them: its hello %s", (_, input, isWanted) => {
  expect(mayWantTickets(input)).toBe(isWanted);
});
