import { parse } from "yaml";
import { secretTrustedCAs } from "../../../operator/certificates/secret-data.ts";
import { peerRequest } from "../../../operator/etcd/peer-request.ts";
import { createSourceCA, issueFrom, tlsSecretData } from "../../support/tls/source-certificates.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import { runCommands } from "../harness/follow-runbook.ts";
import { manualBlock } from "../harness/move-in-manual.ts";
import type { Scenario } from "../harness/scenario.ts";
import { startSourceEtcd, uninstallSourceEtcd } from "../harness/source-etcd.ts";
import {
  Application,
  fetchStatus,
  kvorumPodAddresses,
  memberNames,
  setGoal,
  WAIT_OPTIONS,
  waitForPhase,
} from "../harness/takeover.ts";

const SOURCE_NAMES = "etcd-0 etcd-1 etcd-2";

const clientTlsOf = ({ certificate, key }, ca, serverName) => ({
  ca: Buffer.from(ca),
  cert: Buffer.from(certificate),
  key: Buffer.from(key),
  serverName,
});

const applySecret = (test, name, data) => test.apply({ apiVersion: "v1", kind: "Secret", metadata: { name }, data });

/** Returns a block of the manual, for the cluster x. */
const manualBlockFor = (test, text) => manualBlock(test, text).replaceAll(/\bmain\b/g, "x");

/** Starts three etcd members that require certificates on both ports, and an application that writes to them. */
async function startSource(test, application, { hasTwoCAs = false, flags = [] }) {
  const peerCA = await createSourceCA("peers");
  const clientCA = hasTwoCAs ? await createSourceCA("clients") : peerCA;
  const domain = `${test.namespace}.svc.cluster.local`;
  const pods = SOURCE_NAMES.split(" ").map((pod) => `${pod}.etcd-headless.${domain}`);
  const [peer, root] = [await issueFrom(peerCA, "CN=etcd", pods), await issueFrom(clientCA, "CN=root")];
  const server = await issueFrom(clientCA, "CN=server", [...pods, `etcd.${domain}`]);
  await applySecret(test, "peer", tlsSecretData(peer, peerCA));
  await applySecret(test, "server", tlsSecretData(server, clientCA));
  await applySecret(test, "etcd-client", tlsSecretData(root, hasTwoCAs && clientCA));
  const clientTls = clientTlsOf(root, clientCA.certificate, `etcd.${domain}`);
  await application.moveTo(await startSourceEtcd(test, 3, { tls: "mutual", flags, clientTls }), clientTls);
  await application.start();
  return { peerCA, clientCA, peer, root };
}

/** Labels the Secrets and creates the EtcdCluster, as the manual describes. */
async function requestTakeover(test, ca) {
  await applySecret(test, "etcd-peer-ca", tlsSecretData(ca));
  await runCommands(test, manualBlockFor(test, "kubectl label secret etcd-peer-ca"));
  const cluster = parse(manualBlockFor(test, "authoritySecretRef:"));
  await test.apply({ ...cluster, spec: { ...cluster.spec, storage: { size: "1Gi" }, image: { pullPolicy: "Never" } } });
}

const readyMessage = async (test) =>
  (await fetchStatus(test))?.conditions?.find(({ type }) => type === "Ready").message;

/** Returns how many of the cluster's peer ports admit a certificate. */
async function countAdmitting(test, tls) {
  const requests = (await kvorumPodAddresses(test)).map((ip) =>
    peerRequest(`https://${ip}:2380/version`, { tls, timeoutMs: 5000 }),
  );
  return (await Promise.allSettled(requests)).filter(({ status }) => status === "fulfilled").length;
}

/**
 * Follows the pods during the rolling update after a takeover, as a Service would. Returns when the cluster is ready.
 */
async function followRollout(test, application, tls) {
  let known = String(await kvorumPodAddresses(test));
  const isRolledOut = async () => {
    const addresses = (await kvorumPodAddresses(test)).filter((address) => address !== "");
    if (String(addresses) !== known) await application.moveTo(addresses, tls);
    known = String(addresses);
    const pods = await test.kubectl("get", "pods", "-l", "kvorum.io/cluster=x", "-o=json");
    const { conditions } = await fetchStatus(test);
    const isReady = conditions.some(({ type, status }) => type === "Ready" && status === "True");
    return (isReady && !pods.includes("KVORUM_CHECK_PEERS")) || undefined;
  };
  await waitUntil("the members have restarted", isRolledOut, WAIT_OPTIONS);
}

const finishScenario = (id, title, source): Scenario => ({
  id,
  title: `four Kvorum members take over from three etcd members with mutual TLS and ${title}`,
  run: async (test) => {
    await using application = new Application();
    const { peerCA, clientCA, peer, root } = await startSource(test, application, source);
    await requestTakeover(test, peerCA);
    await waitForPhase(test, "Holding");
    const { commonName } = (await fetchStatus(test)).takeOver.tls;
    test.check(commonName === (source.flags ? "etcd" : undefined), `the members' borrowed name is ${commonName}`);
    const connection = secretTrustedCAs((await test.objects.secret("x-connection")).data).join("");
    const tls = clientTlsOf(root, source.hasTwoCAs ? connection : clientCA.certificate, "x-client");
    await application.moveTo(await kvorumPodAddresses(test), tls);
    const oldPeer = clientTlsOf(peer, peerCA.certificate, "x-client");
    test.check((await countAdmitting(test, oldPeer)) === 4, "the peer ports admit the etcd's members");
    await setGoal(test, "Finish");
    await waitForPhase(test, "Finishing");
    await uninstallSourceEtcd(test);
    await test.kubectl("delete", "secret", "etcd-client");
    await waitForPhase(test, "Finished");
    await followRollout(test, application, tls);
    test.check(
      (await countAdmitting(test, oldPeer)) === 0,
      "after the takeover, the peer ports refuse the etcd's members",
    );
    const { members } = await application.clients[0].cluster.memberList({ linearizable: true });
    const urls = members.flatMap(({ peerURLs }) => peerURLs);
    test.check(urls.length === 4 && urls.every((url) => url.startsWith("http://x-")), `the peer URLs are ${urls}`);
    await runCommands(test, manualBlockFor(test, '"authoritySecretRef":null'));
    const isRotating = async () => (await fetchStatus(test)).tls.authorityChange === "Introducing" || undefined;
    await waitUntil("the cluster introduces its own CA", isRotating, WAIT_OPTIONS);
    await application.moveTo(await kvorumPodAddresses(test), tls);
    await application.verify(test);
  },
});

const wrongCA: Scenario = {
  id: "takeover-wrong-ca",
  title: "a takeover with a wrong CA, or from pods that the etcd refuses, adds no member",
  run: async (test) => {
    await using application = new Application();
    const flags = [`--peer-cert-allowed-hostname=etcd-0.etcd-headless.${test.namespace}.svc.cluster.local`];
    const { peerCA, clientCA } = await startSource(test, application, { hasTwoCAs: true, flags });
    const expectRefusal = async (pattern) => {
      const isRefused = async () => pattern.exec(await readyMessage(test))?.input;
      const message = await waitUntil(`the takeover reports ${pattern}`, isRefused, WAIT_OPTIONS);
      test.check((await memberNames(application)) === SOURCE_NAMES, `the etcd has only its own members: ${message}`);
    };
    await requestTakeover(test, clientCA);
    await expectRefusal(/has not begun: .* would not trust the peer certificate .* import/);
    await applySecret(test, "etcd-peer-ca", tlsSecretData({ ...peerCA, key: "" }));
    await expectRefusal(/has not begun: .* Without that key, use "kubectl kvorum import"/);
    await applySecret(test, "etcd-peer-ca", tlsSecretData(peerCA));
    await expectRefusal(/has not begun: .* refuses a peer certificate .* spec.tls.names/);
    const created = await test.kubectl("get", "pods,pvc,secrets", "-l", "kvorum.io/cluster=x", "-o=name");
    test.check(created.trim() === "", `no pod, claim or Secret was created ${created}`);
    await test.kubectl(
      "patch",
      "etcdcluster",
      "x",
      "--type=merge",
      `--patch=spec: {tls: {names: [etcd-1.etcd-headless.${test.namespace}.svc.cluster.local]}}`,
    );
    await expectRefusal(/x-0 has not been added, because it cannot call the etcd as a peer/);
    await test.kubectl("delete", "etcdcluster", "x", "--timeout=110s");
    await application.verify(test);
  },
};

const giveBack: Scenario = {
  id: "takeover-tls-back",
  title: "a takeover returns the cluster to three etcd members with mutual TLS",
  run: async (test) => {
    await using application = new Application();
    const source = { hasTwoCAs: true, flags: ["--peer-cert-allowed-cn=etcd"] };
    await requestTakeover(test, (await startSource(test, application, source)).peerCA);
    await waitForPhase(test, "Holding");
    test.check((await memberNames(application)) === `${SOURCE_NAMES} x-0 x-1 x-2 x-3`, "seven members vote");
    await setGoal(test, "GiveBack");
    await waitForPhase(test, "GivenBack");
    test.check((await memberNames(application)) === SOURCE_NAMES, "the etcd has only its own members again");
    await application.verify(test);
  },
};

/** The scenarios for the takeover of an etcd that requires certificates from its peers and its clients. */
export const tlsTakeovers = [
  finishScenario("takeover-one-ca", "one CA", {}),
  finishScenario("takeover-two-cas", "two CAs, which restrict their peers' common name", {
    hasTwoCAs: true,
    flags: ["--peer-cert-allowed-cn=etcd"],
  }),
  wrongCA,
  giveBack,
];
