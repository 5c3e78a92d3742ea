import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { caCertificate } from "#/operator/resources/tls/cluster-certificates.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";

export const partnerOf = (name) => ({ name: name === "x" ? "y" : "x", namespace: "ns", peers: [] });
export const rolesOf = (simulation) => ["x", "y"].map((name) => simulation.cluster(name).status?.partner?.role).join();

function siteSpec(name, spec) {
  return {
    storage: { size: "1Gi" },
    deletionPolicy: "Delete",
    tls: { mode: "Required", authoritySecretRef: { name: `${name}-ca` } },
    ...spec,
  };
}

/** Creates the CA of both sites. */
export async function createSharedCa(simulation) {
  const data = await issueSecret(caCertificate(etcdCluster()), {
    caSecret: undefined,
    former: undefined,
    nowMs: Date.now(),
  });
  for (const name of ["x", "y"]) {
    const metadata = { name: `${name}-ca`, namespace: "ns", labels: { "kvorum.io/authority-of": name } };
    simulation.objects.create("secrets", { metadata, data });
  }
}

/** Creates the cluster x without a partner, and the CA of both sites. */
export async function createFirstSite(simulation, spec = {}) {
  await createSharedCa(simulation);
  await createHealthyCluster(simulation, siteSpec("x", spec));
  simulation.eventsPerReconcile = 4;
}

/** Applies the manifest of a site with its partner. */
export function createSite(simulation, name, spec = {}) {
  simulation.objects.create("clusters", etcdCluster(siteSpec(name, { partner: partnerOf(name), ...spec }), name));
}

export function waitForRoles(simulation, roles) {
  const areHealthy = () => ["x", "y"].every((name) => isClusterHealthy(simulation, name));
  return simulation.runUntil(`the sites are ${roles}`, () => rolesOf(simulation) === roles && areHealthy());
}

/** Gives x the standby y. */
export function addStandby(simulation, spec = {}) {
  simulation.objects.patch("clusters", "x", { spec: { partner: partnerOf("x") } });
  createSite(simulation, "y", spec);
  return waitForRoles(simulation, "Primary,Standby");
}

export function requestSwitchover(simulation, name, switchover) {
  simulation.objects.patch("clusters", name, { spec: { partner: { switchover } } });
}

export function deleteSite(simulation, name) {
  simulation.objects.delete("clusters", name);
  const isGone = () => !simulation.objects.find("clusters", name) && !simulation.objects.find("pods", `${name}-0`);
  return simulation.runUntil(`${name} is gone`, isGone);
}

/** The scenario in which a cluster moves to another site for good. */
export const MOVE_TO_STANDBY = {
  name: "a standby joins and becomes the primary, and the old site is deleted",
  prepare: (simulation) => createFirstSite(simulation, { replicas: 1 }),
  run: async (simulation) => {
    await addStandby(simulation, { replicas: 1 });
    requestSwitchover(simulation, "y", 1);
    await waitForRoles(simulation, "Standby,Primary");
    await deleteSite(simulation, "x");
  },
};

/** The scenario in which the standby's last member becomes the primary on its own volume. */
export const FAIL_OVER_IN_PLACE = {
  name: "a standby fails over in place",
  prepare: async (simulation) => {
    await createFirstSite(simulation, { replicas: 1 });
    await addStandby(simulation, { replicas: 3 });
    await cutLink(simulation);
  },
  run: (simulation) => {
    requestFailover(simulation, "y-2");
    return waitForRoles(simulation, "Primary,Primary");
  },
};

/** The scenario in which a failover's permit never arrives, and the primary returns. */
export const CANCEL_FAILOVER = {
  name: "the primary returns while a failover's permit is on its way",
  prepare: async (simulation) => {
    await createFirstSite(simulation, { replicas: 1 });
    await addStandby(simulation, { replicas: 1 });
    await cutLink(simulation);
  },
  run: async (simulation) => {
    const [raft] = simulation.members.allRafts;
    simulation.members.onPermit = () => {
      raft.isCut = false;
      throw new Error("connection reset");
    };
    requestFailover(simulation, "y-0");
    await simulation.runUntil("y follows x again", () => !raft.isCut && isClusterHealthy(simulation, "y"));
    await waitForRoles(simulation, "Primary,Standby");
  },
};

function cutLink(simulation) {
  for (const raft of simulation.members.allRafts) raft.isCut = true;
  return simulation.runUntil("y misses its primary", () => simulation.cluster("y").status.quorumLostAt !== undefined);
}

function requestFailover(simulation, member) {
  const { quorumLostAt } = simulation.cluster("y").status;
  simulation.objects.patch("clusters", "y", { spec: { recovery: { member, quorumLostAt, attempt: 1 } } });
}
