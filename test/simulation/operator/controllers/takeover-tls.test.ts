import { X509Certificate } from "node:crypto";
import { afterEach, beforeEach, expect, test } from "vitest";
import { secretCertificate, secretTrustedCAs } from "#/operator/certificates/secret-data.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdUser } from "#/test/support/operator/operator-objects.ts";
import { createSourceCA, issueFrom, tlsSecretData } from "#/test/support/tls/source-certificates.ts";
import { isClusterHealthy } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";
import { clientCA, finishAndStopSource, PEER_URL, peerCA, requestTlsTakeover } from "./tls-source.ts";

let simulation;
let raft;
const phase = () => simulation.cluster().status?.takeOver?.phase;
const ready = () => findCondition(simulation.cluster().status?.conditions, "Ready");
const waitForPhase = (expected) => simulation.runUntil(`it is ${expected}`, () => phase() === expected);
const waitUntilBlocked = () => simulation.runUntil("it is blocked", () => ready()?.reason === "TakeOverBlocked");
const patchSpec = (spec) => simulation.objects.patch("clusters", "x", { spec });
const secret = (name) => simulation.objects.get("secrets", name).data;
const trustedNames = (name) => secretTrustedCAs(secret(name)).map(({ subject }) => subject.slice(3, 10).trim());
const memberCertificate = (pod) => secretCertificate(secret(`x-kvorum-member-${pod.at(-1)}`));
const admittedNames = () =>
  simulation.objects
    .list("pods")
    .map(({ spec }) => spec.containers[0].command.find((flag) => flag.includes("allowed-cn")).split("=")[1]);

function requestTakeover(ca?, allowedName?) {
  raft = requestTlsTakeover(simulation, ca, allowedName);
}

const stopSource = () => finishAndStopSource(simulation);

const waitUntilFinished = () =>
  simulation.runUntil("it has finished", () => phase() === "Finished" && isClusterHealthy(simulation));

beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

test("the members borrow the peers' common name, and admit it until each presents its own", async () => {
  requestTakeover(peerCA, "etcd");
  await waitForPhase("Holding");
  const borrowed = memberCertificate("x-0");
  expect([borrowed.subject, borrowed.issuer]).toEqual(["CN=etcd", "CN=peers"]);
  expect(raft.members.map(({ peerUrl }) => new URL(peerUrl).protocol)).toEqual(["https:", "https:", "https:"]);
  simulation.members.podCertificate = (pod) => (pod === "x-0" ? borrowed : memberCertificate(pod));
  stopSource();
  await simulation.runUntil("one pod is left", () => ready().message.endsWith("a new certificate to x-0"));
  expect([phase(), admittedNames()]).toEqual(["ReissuingCertificates", Array(2).fill("member of x,root,etcd")]);
  simulation.members.podCertificate = memberCertificate;
  await waitUntilFinished();
  await simulation.settle({});
  expect([memberCertificate("x-0").subject, admittedNames()]).toEqual([
    "CN=member of x",
    Array(2).fill("member of x,root"),
  ]);
  expect(raft.members.map(({ peerUrl }) => new URL(peerUrl).protocol)).toEqual(["http:", "http:"]);
});

test("the clients' CA stays trusted after the takeover, until the cluster has moved to its own CA", async () => {
  requestTakeover();
  await waitForPhase("Holding");
  expect(memberCertificate("x-0").subject).toBe("CN=member of x");
  stopSource();
  await waitUntilFinished();
  simulation.objects.delete("secrets", "client");
  await simulation.settle({ bootstrap: null });
  await simulation.advanceDays(500);
  expect([trustedNames("x-kvorum-member-1"), simulation.cluster().status.tls.authorityChange]).toEqual([
    ["peers", "clients"],
    undefined,
  ]);
  await simulation.settle({ tls: { authoritySecretRef: null } });
  expect([trustedNames("x-connection"), memberCertificate("x-0").issuer]).toEqual([
    ["Kvorum", "peers", "clients"],
    "CN=peers",
  ]);
  for (let renewal = 0; renewal < 3; renewal++) await simulation.advanceDays(250);
  expect([trustedNames("x-connection"), trustedNames("x-kvorum-member-1")]).toEqual([["Kvorum"], ["Kvorum"]]);
});

test.each([
  ["the old members admit its certificate", undefined, {}, "OpensPeerPort"],
  ["the old members admit its certificate without a name", undefined, { login: "Password" }, "OpensPeerPort"],
  ["it has the name of the old peers", "etcd", { name: "etcd" }, "OpensPeerPort"],
  ["only the new members admit its name", "etcd", { name: "listed" }, "OpensPeerPort"],
  ["no peer port admits its certificate", "etcd", {}, "UserReady"],
])("if %s, a new user's Secret exists only once every peer port refuses it", async (_, allowedName, spec, reason) => {
  requestTakeover(peerCA, allowedName);
  patchSpec({ auth: { enabled: false }, bootstrap: { takeOver: { peerCommonNames: ["etcd", "listed"] } } });
  await waitForPhase("Holding");
  simulation.objects.create("users", etcdUser(spec));
  await simulation.settle();
  const userReason = () => findCondition(simulation.objects.get("users", "shop").status.conditions, "Ready").reason;
  const hasSecret = () => simulation.objects.find("secrets", "shop") !== undefined;
  expect([userReason(), hasSecret()]).toEqual([reason, reason === "UserReady"]);
  simulation.beforeReconcile = () => {
    if (spec.name && admittedNames().some((names) => names.includes(spec.name))) expect(hasSecret()).toBe(false);
  };
  stopSource();
  await waitUntilFinished();
  expect([userReason(), hasSecret()]).toEqual(["UserReady", true]);
});

test("an orphaned Secret is not reissued for a name that opens a peer port", async () => {
  requestTakeover(peerCA, "etcd");
  patchSpec({ auth: { enabled: false } });
  simulation.objects.create("users", etcdUser());
  await waitForPhase("Holding");
  await simulation.runUntil("the user has its Secret", () => simulation.objects.find("secrets", "shop") !== undefined);
  simulation.objects.delete("users", "shop");
  simulation.objects.patch("secrets", "shop", { metadata: { ownerReferences: null } });
  await simulation.runUntil("the user is gone", () => !simulation.objects.find("users", "shop"));
  simulation.objects.create("users", etcdUser({ name: "etcd" }));
  await simulation.settle();
  expect(secretCertificate(secret("shop")).subject).toBe("CN=shop");
});

test("a wrong CA is refused before any certificate is issued, so correcting it starts no rotation", async () => {
  requestTakeover(clientCA);
  await waitUntilBlocked();
  expect(ready().message).toMatch(/has not begun: the new members would not trust the peer certificate of etcd-0/);
  const secrets = simulation.objects.list("secrets").map(({ metadata }) => metadata.name);
  expect([raft.membersCreated, secrets.filter((name) => name.startsWith("x-"))]).toEqual([1, []]);
  simulation.objects.patch("secrets", "ca", { data: tlsSecretData(peerCA) });
  await waitForPhase("Holding");
  expect([memberCertificate("x-0").issuer, simulation.cluster().status.tls.authorityChange]).toEqual([
    "CN=peers",
    undefined,
  ]);
});

test("no learner is added while its pod cannot call the etcd", async () => {
  const message = "cannot call the etcd as a peer (socket hang up)";
  requestTakeover();
  simulation.members.peerChecks = [{ url: PEER_URL, error: "socket hang up" }];
  await waitUntilBlocked();
  expect([ready().message, raft.membersCreated]).toEqual([expect.stringContaining(message), 1]);
  simulation.members.peerChecks = [{ url: PEER_URL }];
  await waitForPhase("Holding");
});

test("a member of the etcd that still runs is not removed when the client certificate is deleted", async () => {
  requestTakeover();
  await waitForPhase("Holding");
  simulation.objects.delete("secrets", "client");
  patchSpec({ bootstrap: { takeOver: { goal: "Finish" } } });
  await simulation.advanceDays(0.01);
  expect(raft.members).toHaveLength(3);
  stopSource();
  await waitUntilFinished();
  expect(raft.members).toHaveLength(2);
});

test("a second attempt with another CA discards the certificates of the first", async () => {
  requestTakeover();
  await waitForPhase("Holding");
  patchSpec({ bootstrap: { takeOver: { goal: "GiveBack" } } });
  await waitForPhase("GivenBack");
  const nextCA = await createSourceCA("next");
  const { certificate } = await issueFrom(nextCA, "CN=etcd", ["*.etcd.ns.svc.cluster.local"]);
  simulation.members.sourceTls = { certificate: new X509Certificate(certificate) };
  simulation.objects.patch("secrets", "ca", { data: tlsSecretData(nextCA) });
  patchSpec({ bootstrap: { takeOver: { goal: "Hold" } } });
  await waitForPhase("Holding");
  expect([memberCertificate("x-0").issuer, trustedNames("x-kvorum-operator")]).toEqual([
    "CN=next",
    ["next", "clients"],
  ]);
});
