import { afterEach, beforeEach, expect, test } from "vitest";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { isIssuedBy, secretCertificate, secretTrustedCAs } from "#/operator/certificates/secret-data.ts";
import { CA_LIFETIME_MS, DAY_MS } from "#/operator/plan/tls/certificate-lifetime.ts";
import { caCertificate } from "#/operator/resources/tls/cluster-certificates.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createFirstSite, createSite, partnerOf } from "./two-sites.ts";

const ONE = { replicas: 1 };
let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
  await createFirstSite(simulation, ONE);
  await simulation.settle({ partner: partnerOf("x") });
});
afterEach(() => simulation.stop());

const newCA = (nowMs = simulation.clock.nowMs) =>
  issueSecret(caCertificate(etcdCluster()), { caSecret: undefined, former: undefined, nowMs });
const provide = (site, data) => simulation.objects.patch("secrets", `${site}-ca`, { data });
const leavesOf = (site) =>
  ["member-0", "operator"].map((purpose) => simulation.objects.find("secrets", `${site}-kvorum-${purpose}`)?.data);
const trusts = (data, other) => secretTrustedCAs(data).some((ca) => isIssuedBy(secretCertificate(other), ca));

function waitForMutualTrust() {
  return simulation.runUntil("each site trusts the other's certificates", () => {
    const leaves = [...leavesOf("x"), ...leavesOf("y")];
    return leaves.every(Boolean) && leaves.every((data) => leaves.every((other) => trusts(data, other)));
  });
}

test.each(["before", "after"])(
  "a site that is created after the CA was replaced trusts a previous CA that is named %s that, for a year",
  async (moment) => {
    const previous = { "previous-ca.crt": simulation.readSecret("x-ca")["tls.crt"] };
    const next = await newCA();
    provide("x", next);
    provide("y", { ...next, ...(moment === "before" && previous) });
    await simulation.settle();
    createSite(simulation, "y", ONE);
    await simulation.runUntil("y has certificates", () => leavesOf("y").every(Boolean));
    provide("y", previous);
    await waitForMutualTrust();
    expect(secretTrustedCAs(leavesOf("y")[0])).toHaveLength(2);
    for (const days of [250, 250]) await simulation.advanceDays(days);
    await simulation.runUntil("y drops the previous CA", () => secretTrustedCAs(leavesOf("y")[0]).length === 1);
  },
);

test("a site that waits for its partner with a wrong CA uses the right one at once", async () => {
  const right = simulation.readSecret("x-ca");
  provide("y", await newCA());
  createSite(simulation, "y", { ...ONE, partner: { ...partnerOf("y"), hosts: ["down.example.test"] } });
  await simulation.runUntil("y has certificates", () => leavesOf("y").every(Boolean));
  provide("y", right);
  await waitForMutualTrust();
  expect(leavesOf("y").map((data) => isIssuedBy(secretCertificate(data), secretCertificate(right)))).toEqual([
    true,
    true,
  ]);
});

test.each([200, 20])("a site joins with a CA that has %i days left", async (days) => {
  provide("y", await newCA(simulation.clock.nowMs - CA_LIFETIME_MS + days * DAY_MS));
  createSite(simulation, "y", ONE);
  const condition = (type) => findCondition(simulation.cluster("y").status?.conditions, type);
  await simulation.runUntil("y is in sync", () => condition("StandbyInSync")?.status === "True");
  const reason = days < 90 ? "ObjectRefused" : "ClusterAvailable";
  await simulation.runUntil(`y reports ${reason}`, () => condition("Ready").reason === reason);
  expect(secretCertificate(leavesOf("y")[0]).validToDate).toEqual(
    secretCertificate(simulation.readSecret("y-ca")).validToDate,
  );
});

test("a new site refuses a CA that has expired", async () => {
  provide("y", await newCA(simulation.clock.nowMs - CA_LIFETIME_MS - DAY_MS));
  createSite(simulation, "y", ONE);
  await simulation.runUntil("y reports it", () =>
    JSON.stringify(simulation.cluster("y").status ?? {}).includes("it has expired"),
  );
  expect(leavesOf("y")).toEqual([undefined, undefined]);
});
