import { parse } from "yaml";
import { secretTrustedCAs } from "#/operator/certificates/secret-data.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import { createSourceCA, issueFrom, tlsSecretData } from "#/test/support/tls/source-certificates.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { runCommands } from "./follow-runbook.ts";
import { manualBlock } from "./move-in-manual.ts";
import type { Scenario } from "./scenario.ts";
import { startSourceEtcd, uninstallSourceEtcd } from "./source-etcd.ts";
import { Application, fetchStatus, kvorumPodAddresses, setGoal, WAIT_OPTIONS, waitForPhase } from "./takeover.ts";

export const SOURCE_NAMES = "etcd-0 etcd-1 etcd-2";

const clientTlsOf = ({ certificate, key }, ca, serverName) => ({
  ca: Buffer.from(ca),
  cert: Buffer.from(certificate),
  key: Buffer.from(key),
  serverName,
});

export const applySecret = (test, name, data) =>
  test.apply({ apiVersion: "v1", kind: "Secret", metadata: { name }, data });

/** Returns a block of the manual, for the cluster x. */
const manualBlockFor = (test, text) => manualBlock(test, text).replaceAll(/\bmain\b/g, "x");

/** Starts three etcd members that require certificates on both ports, and an application that writes to them. */
export async function startSource(test, application, { hasTwoCAs = false, flags = [] }) {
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
export async function requestTakeover(test, ca) {
  await applySecret(test, "etcd-peer-ca", tlsSecretData(ca));
  await runCommands(test, manualBlockFor(test, "kubectl label secret etcd-peer-ca"));
  const cluster = parse(manualBlockFor(test, "authoritySecretRef:"));
  await test.apply({ ...cluster, spec: { ...cluster.spec, storage: { size: "1Gi" }, image: { pullPolicy: "Never" } } });
}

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

export const finishScenario = (title, source): Scenario => ({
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
