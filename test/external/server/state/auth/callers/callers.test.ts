import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { pathOf } from "#/test/external/server/api/bad-input/bad-call.ts";
import { formatTables, findDifferences, type OutcomeTable, type DeliberateDifference } from "./outcome-table.ts";
import { collectGatewayOutcomes, collectGrpcOutcomes, collectHttpOutcomes } from "./collect-outcomes.ts";
import { ServerFixture } from "./server-fixture.ts";
import { createCertificateCallers, createTokenCallers, type Caller } from "./callers.ts";
import { METHOD_REQUESTS } from "./method-requests.ts";
import { serviceMethods } from "./service-methods.ts";

/** The recorded table. Run with RECORD=1 to regenerate it. */
const TABLE_FILE = join(import.meta.dirname, "callers.txt");

const NEW_IN_3_7: DeliberateDifference = {
  request: /^\/etcdserverpb\.KV\/RangeStream/,
  reason: "RangeStream came with etcd 3.7.",
};

const DELIBERATE_DIFFERENCES: readonly DeliberateDifference[] = [
  {
    request: /^\/kvorum\.|^(GET|POST) \/kvorum\//,
    reason: "What begins with /kvorum is our own.",
  },
  {
    request: /^POST \/v3\//,
    caller: "silent",
    reason: "Silent: etcd takes whoever sends no Accept header for the user whom its own certificate names.",
  },
  NEW_IN_3_7,
  {
    request: /^POST \/members\/promote\//,
    reason: "Promote: a follower passes on what root has asked of it; etcd's leader refuses that while auth is on.",
  },
];

/** The introduction of the recorded table, which describes the test setup and each caller. */
const TABLE_HEADER = `Who gets which answer from Kvorum, made by callers.test.ts, which compares each with etcd's.
Both ports have TLS, ask for a certificate and trust the same authority; users and roles are on. The peer port takes those that name a
member or root, as the operator has it.

  nobody     shows no certificate
  foreign    shows one that names root, by an authority that is not trusted
  member     shows what the members show each other
  unnamed    shows one that names nobody, and so do all who have a token
  silent     the same, and sends no Accept header
  unknown    shows one whose name is no user's
  root, reader, writer, idle
             are users; reader may read and writer may write the keys that are asked for, idle may do nothing
  old, bad   tokens: one from before a new password, and one that nobody was given

Answers that are not etcd's:
${DELIBERATE_DIFFERENCES.map(({ reason }) => `  ${reason}`).join("\n")}

Answers:`;

test("the request list covers every method of every service", async () => {
  const coveredPaths = new Set(METHOD_REQUESTS.map(({ method }) => pathOf(method)));
  const missing = (await serviceMethods()).map(pathOf).filter((path) => !coveredPaths.has(path));
  expect(missing).toEqual([]);
  expect(coveredPaths.size).toBeGreaterThan(50);
});

async function startFixture(binary: string, caFile: string, member: CertificateFiles, root: CertificateFiles) {
  const [port] = await freePorts(1);
  const metricsUrl = `http://127.0.0.1:${String(port)}`;
  const cluster = await startCluster({
    binary: serverBinary(binary),
    size: 1,
    tls: { caFile, ...member },
    flags: [
      "--bcrypt-cost=4",
      "--unsafe-no-fsync",
      `--listen-metrics-urls=${metricsUrl}`,
      "--peer-cert-allowed-cn=member,root",
    ],
  });
  const { clientUrl, peerUrl } = cluster.member(0);
  const server = new ServerFixture({ clientUrl, peerUrl, metricsUrl, caFile }, root);
  onTestFinished(() => server.root.close());
  await server.enableAuth();
  return server;
}

/**
 * Starts each of the given servers and returns its outcome tables. The same callers send the same requests to every
 * server.
 */
async function collectFromServers(...binaries: readonly string[]): Promise<(readonly OutcomeTable[])[]> {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "own");
  const untrustedCA = await TestCA.make(folder, "stranger");
  const member = await ca.issue("member", ["localhost", "127.0.0.1"]);
  const certificateCallers = await createCertificateCallers(ca, untrustedCA, member);
  const certificateOf = (name: string): CertificateFiles =>
    must(certificateCallers.find((caller) => caller.name === name)?.certificate, `${name} has a certificate`);
  const tokenCallers = createTokenCallers(certificateOf("unnamed"));
  const selectCallers = (...names: readonly string[]): readonly Caller[] =>
    [...certificateCallers, ...tokenCallers].filter(({ name }) => names.includes(name));
  const withoutAcceptHeader: Caller = {
    name: "silent",
    certificate: certificateOf("unnamed"),
    omitsAcceptHeader: true,
  };
  const gatewayCallers = [
    ...selectCallers("unnamed", "root", "root's token", "reader's token", "bad token"),
    withoutAcceptHeader,
  ];

  const collectFromServer = async (binary: string): Promise<readonly OutcomeTable[]> => {
    const server = await startFixture(binary, ca.caFile, member, certificateOf("root"));
    return [
      await collectGrpcOutcomes(server, [...certificateCallers, ...tokenCallers]),
      await collectGatewayOutcomes(server, gatewayCallers),
      ...(await collectHttpOutcomes(server, selectCallers("nobody", "foreign", "member", "unnamed", "reader", "root"))),
    ];
  };
  return Promise.all(binaries.map(collectFromServer));
}

test("every caller gets the same response as from etcd for every method and HTTP endpoint, and the recorded table is up to date", async () => {
  const [etcdTables = [], kvorumTables = []] = await collectFromServers("etcd", "source");
  expect(findDifferences(etcdTables, kvorumTables, DELIBERATE_DIFFERENCES)).toEqual([]);
  const text = `${TABLE_HEADER}\n${formatTables(kvorumTables)}\n`;
  if (process.env["RECORD"] === "1") writeFileSync(TABLE_FILE, text);
  expect(text).toBe(readFileSync(TABLE_FILE, "utf8"));
});

test("every caller gets the same responses as from etcd 3.7, including for RangeStream", async () => {
  const [etcdTables = [], kvorumTables = []] = await collectFromServers("etcd-3.7", "source-3.7");
  const deliberate = DELIBERATE_DIFFERENCES.filter((difference) => difference !== NEW_IN_3_7);
  expect(findDifferences(etcdTables, kvorumTables, deliberate)).toEqual([]);
});
