import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { validateProvidedCA } from "#/operator/certificates/provided-ca.ts";
import { secretData, secretText } from "#/operator/certificates/secret-data.ts";
import { caCertificate } from "#/operator/resources/tls/cluster-certificates.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { condition, run, SERVING, useTwoContexts } from "./two-contexts.ts";

const { east, west } = useTwoContexts();
const BOTH = "--context east --partner-context west";
const CA = caCertificate(etcdCluster());
const SHARED = { tls: { authoritySecretRef: { name: "shared-ca" } } };

const newCA = () => issueSecret(CA, { caSecret: undefined, former: undefined, nowMs: Date.now() });
const createSecret = (site, name, data, metadata = {}) =>
  site.objects.create("secrets", { metadata: { name, ...metadata }, data });
const labelFor = ({ name }) => ({ labels: { "kvorum.io/authority-of": name } });
const sharedCA = (site) => site.objects.get("secrets", "shared-ca");

/** Gives east a CA that has replaced another. */
async function rotate(name, metadata) {
  const [previous, current] = [await newCA(), await newCA()];
  const bundle = [current, previous].map((data) => secretText(data, "tls.crt")).join("");
  createSecret(east, name, current, metadata);
  createSecret(east, "east-kvorum-operator", secretData({ "ca.crt": bundle }));
  return { "tls.crt": current["tls.crt"], "tls.key": current["tls.key"], "previous-ca.crt": previous["tls.crt"] };
}

describe("share-ca", () => {
  test("gives both sites the operator's CA, and the one that it has replaced", async () => {
    east.objects.create("clusters", etcdCluster({}, "east"));
    const data = await rotate("east-kvorum-authority");
    const { code, stdout, stderr } = await run(`share-ca east --partner west ${BOTH}`);
    expect([code, stdout + stderr]).toEqual([0, expect.not.stringContaining(data["tls.key"])]);
    for (const site of [east, west]) expect(sharedCA(site)).toMatchObject({ metadata: labelFor(site), data });
  });

  test("--new replaces the CA in both sites, and names the former ones", async () => {
    east.create("Primary", { clusterID: "c1" }, SHARED);
    const former = await rotate("shared-ca", labelFor(east));
    await run(`share-ca east --new ${BOTH}`);
    const { data } = sharedCA(west);
    expect(sharedCA(east).data).toMatchObject(data);
    expect(data["tls.key"]).not.toBe(former["tls.key"]);
    expect(secretText(data, "previous-ca.crt")).toContain(secretText(former, "tls.crt"));
  });

  test("--new creates a valid CA for two new clusters, and only once", async () => {
    const command = `share-ca east --partner west --new ${BOTH}`;
    expect([(await run(command)).code, (await run(command)).code]).toEqual([0, 1]);
    expect(validateProvidedCA(sharedCA(west).data, CA, Date.now())).toBeUndefined();
    expect(sharedCA(east).data).toEqual(sharedCA(west).data);
  });

  test.each([
    ["a Secret that is not the partner's CA", () => createSecret(west, "shared-ca", {})],
    ["the CA of a site with data, from one without", () => west.create("Primary", { clusterID: "c1" }, SHARED)],
  ])("does not overwrite %s", async (_title, prepare) => {
    east.create("Standby", {}, SHARED);
    await rotate("shared-ca", labelFor(east));
    prepare();
    expect([(await run(`share-ca east ${BOTH}`)).code, east.writes, west.writes]).toEqual([1, [], []]);
  });

  test("is part of a rejoin, because the CA may have changed while the site was away", async () => {
    const members = [{ name: "east-0", phase: "Running", healthy: true }];
    east.create("Primary", { clusterID: "c2", life: "l", leader: "east-0", members, conditions: SERVING }, SHARED);
    east.startPod();
    const data = await rotate("shared-ca", labelFor(east));
    west.create("Primary", { clusterID: "c1" }, SHARED);
    createSecret(west, "shared-ca", await newCA(), labelFor(west));
    await run("rejoin west --partner-context east --yes --no-wait");
    expect(sharedCA(west).data).toMatchObject(data);
  });
});

const assign = (name, ingress) => west.objects.setStatus("services", name, { loadBalancer: { ingress: [ingress] } });

describe("link", () => {
  test("prints the load balancers' names or addresses once all have one", async () => {
    const command = "link west --replicas 2 --timeout 1ms";
    expect(await run(command)).toMatchObject({ code: 1, stdout: "" });
    assign("west-0-link", { hostname: "a.elb.example.test" });
    assign("west-1-link", { ip: "fd00::1" });
    expect(await run(command)).toMatchObject({ code: 0, stdout: '["a.elb.example.test","fd00::1"]\n' });
    expect(west.writes).toHaveLength(2);
  });

  test("--dry-run prints an internal Service for each of the cluster's pods", async () => {
    west.create("Primary", {}, { replicas: 5 });
    const { items } = parse((await run("link west --dry-run --annotation a=b=c")).stdout);
    expect([items.length, west.writes]).toEqual([5, []]);
    expect(items[4]).toMatchObject({
      metadata: { annotations: { a: "b=c", "networking.gke.io/internal-load-balancer-allow-global-access": "true" } },
      spec: { publishNotReadyAddresses: true, selector: { "statefulset.kubernetes.io/pod-name": "west-4" } },
    });
  });
});

function issuePassword(site, text, uid = site.objects.get("users", "app").metadata.uid) {
  createSecret(site, "app", secretData({ password: text }), { ownerReferences: [{ uid }] });
}

function reportUser(status, reason, site = west) {
  const observedGeneration = site.objects.get("users", "app").metadata.generation;
  site.objects.setStatus("users", "app", {
    conditions: [{ ...condition("Ready", status, reason), observedGeneration }],
  });
}

const password = () => secretText(west.objects.get("secrets", "app").data, "password");

function createPair(westRole = "Standby") {
  east.create("Primary", {});
  west.create(westRole, {});
  east.objects.create("users", etcdUser({ clusterRef: { name: "east" }, login: "Password" }, "app"));
  east.objects.create("users", etcdUser({ clusterRef: { name: "other" } }, "unrelated"));
  issuePassword(east, "right");
}

const createCopy = (spec, name = "app") =>
  west.objects.create("users", etcdUser({ clusterRef: { name: "west" }, login: "Password", ...spec }, name));
const copies = () => west.objects.list("users").map(({ metadata }) => metadata.name);

describe("copy-users", () => {
  const COPY = `copy-users east ${BOTH} --timeout 1ms`;

  test("creates the standby's EtcdUser, sets its password, and succeeds once it is ready", async () => {
    createPair();
    west.after("create", () => issuePassword(west, "wrong"));
    expect([(await run(COPY)).code, password()]).toEqual([1, "right"]);
    expect((await run(COPY)).code).toBe(1);
    reportUser("True", "UserReady");
    expect((await run(COPY)).code).toBe(0);
    expect(west.objects.list("users").map(({ spec }) => spec.clusterRef.name)).toEqual(["west"]);
  });

  test("leaves a Secret of another owner unchanged", async () => {
    createPair();
    issuePassword(west, "theirs", "another");
    west.after("create", () => reportUser("False", "SecretExists"));
    expect([(await run(COPY)).stderr, password()]).toEqual([expect.stringMatching(/^error: EtcdUser app/m), "theirs"]);
  });

  test("updates a spec that has changed in the primary, and waits for the new comparison", async () => {
    createPair();
    createCopy({ roles: ["revoked"] });
    issuePassword(west, "right");
    reportUser("True", "UserReady");
    expect((await run(COPY)).code).toBe(1);
    expect(west.objects.get("users", "app").spec).not.toHaveProperty("roles");
    reportUser("True", "UserReady");
    expect((await run(COPY)).code).toBe(0);
  });

  test("names an EtcdUser that the primary lacks, and deletes it with --prune", async () => {
    createPair();
    createCopy({}, "gone");
    createCopy({ clusterRef: { name: "other" } }, "unrelated");
    expect((await run(COPY)).stderr).toMatch(/^warning: .* gone.*--prune/m);
    expect(copies()).toContain("gone");
    await run(`${COPY} --prune`);
    expect(copies().toSorted()).toEqual(["app", "unrelated"]);
  });

  test("does not prune the only EtcdUser of a user that exists", async () => {
    createPair();
    east.objects.delete("users", "app");
    createCopy({});
    reportUser("True", "UserReady");
    expect([(await run(`${COPY} --prune`)).stderr, copies()]).toEqual([expect.stringContaining("app stays"), ["app"]]);
  });

  test("replaces an EtcdUser whose immutable fields differ only with --prune", async () => {
    createPair();
    createCopy({ login: "Certificate" });
    expect([(await run(COPY)).stderr, west.writes]).toEqual([expect.stringMatching(/^error: .*--prune/m), []]);
    await run(`${COPY} --prune`);
    expect(west.objects.get("users", "app").spec.login).toBe("Password");
  });

  test("leaves an EtcdUser of another cluster unchanged", async () => {
    createPair();
    createCopy({ clusterRef: { name: "other" } });
    expect([(await run(`${COPY} --prune`)).code, west.writes]).toEqual([1, []]);
  });

  test("does not replace a copy with an EtcdUser that is stale in the primary", async () => {
    createPair();
    createCopy({ roles: ["current"] });
    reportUser("False", "Stale", east);
    expect([(await run(COPY)).stderr, west.writes]).toEqual([expect.stringContaining("the message of Stale"), []]);
  });

  test("copies a user that has no password because authentication is off", async () => {
    createPair();
    east.objects.delete("secrets", "app");
    reportUser("False", "AuthDisabled", east);
    west.after("create", () => reportUser("False", "AuthDisabled"));
    expect([(await run(COPY)).code, copies()]).toEqual([0, ["app"]]);
  });

  test("writes nothing to a primary", async () => {
    createPair("Primary");
    expect([(await run(COPY)).code, west.writes]).toEqual([1, []]);
  });
});

const reasons = async () => JSON.parse((await run("status west -o json")).stdout).problems.map(({ reason }) => reason);

test("status says which steps of the setup are missing", async () => {
  west.create("Standby", { restricted: true });
  await run("link west --timeout 1ms");
  west.objects.create("users", etcdUser({ clusterRef: { name: "west" } }, "app"));
  reportUser("False", "DiffersFromPrimary");
  const missing = ["NoPartnerHosts", "NoPartnerPeers", "LinkMissing", "DiffersFromPrimary"];
  expect(await reasons()).toEqual(missing);
  for (const ordinal of [0, 1, 2]) assign(`west-${ordinal}-link`, { ip: "10.0.0.1" });
  reportUser("True", "UserReady");
  west.report({ partner: { lastSyncTime: "2026-01-01T00:00:00Z" } });
  expect(await reasons()).toEqual([]);
});

test.each([
  ["SwitchoverBlocked", ["SwitchoverBlocked"]],
  ["RolloutInProgress", []],
])("status of a primary whose switchover is not possible because of %s reports %j", async (reason, problems) => {
  const partner = { ...west.partner, role: "Primary", lastSyncTime: "2026-01-01T00:00:00Z" };
  west.create("Primary", { partner, conditions: [...SERVING, condition("SwitchoverPossible", "False", reason)] });
  expect(await reasons()).toEqual(problems);
});

test("switchover ends only once the former primary has noticed it", async () => {
  west.create("Standby", { conditions: [...SERVING, condition("SwitchoverPossible", "True", "InSync")] });
  const conditions = [...SERVING, condition("SwitchoverPossible", "False", "SwitchingOver")];
  west.after("patch", () => west.report({ partner: { role: "Primary", switchovers: 1 }, conditions }));
  expect((await run("switchover west --timeout 1ms")).stderr).toMatch(/timed out.*the message of SwitchingOver/);
});
