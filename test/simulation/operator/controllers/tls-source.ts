import { X509Certificate } from "node:crypto";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { createSourceCA, issueFrom, tlsSecretData } from "#/test/support/tls/source-certificates.ts";
import { isClusterHealthy } from "./scenarios.ts";

export const PEER_URL = "https://etcd-0.etcd.ns.svc.cluster.local:2380";
export const [peerCA, clientCA] = [await createSourceCA("peers"), await createSourceCA("clients")];
const peer = await issueFrom(peerCA, "CN=etcd", ["*.etcd.ns.svc.cluster.local"]);
const root = await issueFrom(clientCA, "CN=root");

/**
 * Starts an etcd whose peers and clients have different CAs, and requests its takeover with the given CA. Returns the
 * etcd's Raft state.
 */
export function requestTlsTakeover(simulation, ca = peerCA, allowedName?) {
  const createSecret = (name, labels, data) =>
    simulation.objects.create("secrets", { metadata: { name, namespace: "ns", labels }, data });
  createSecret("ca", { "kvorum.io/authority-of": "x" }, tlsSecretData(ca));
  createSecret("client", { "kvorum.io/external-etcd": "true" }, tlsSecretData(root, clientCA));
  const takeOver = { endpoints: ["https://etcd:2379"], tlsSecretRef: { name: "client" } };
  const tls = { mode: "Required", authoritySecretRef: { name: "ca" } };
  simulation.objects.create("clusters", etcdCluster({ replicas: 2, tls, bootstrap: { takeOver } }));
  simulation.members.sourceTls = { certificate: new X509Certificate(peer.certificate), allowedName };
  simulation.members.peerChecks = [{ url: PEER_URL }];
  return simulation.members.startSource(simulation.cluster().metadata.uid, 1, "https");
}

/** Sets the takeover's goal to Finish, and stops the etcd's members. */
export function finishAndStopSource(simulation) {
  simulation.objects.patch("clusters", "x", { spec: { bootstrap: { takeOver: { goal: "Finish" } } } });
  for (const member of simulation.members.source.values()) member.isUp = false;
}

/** The scenario in which a takeover with TLS goes from Holding to its end. */
export const FINISH_TLS_TAKEOVER = {
  name: "the takeover of an etcd with TLS is finished",
  prepare: async (simulation) => {
    requestTlsTakeover(simulation);
    await simulation.runUntil("it holds", () => simulation.cluster().status?.takeOver?.phase === "Holding");
  },
  run: async (simulation) => {
    finishAndStopSource(simulation);
    const isFinished = () => simulation.cluster().status?.takeOver?.phase === "Finished";
    await simulation.runUntil("it has finished", () => isFinished() && isClusterHealthy(simulation));
  },
};
