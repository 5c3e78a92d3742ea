import { isDeepStrictEqual } from "node:util";
import { ETCD_BACKUP_SCHEDULE_SPEC } from "#/operator/types/backup/etcd-backup-schedule.ts";
import { ETCD_CLUSTER_SPEC } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { ETCD_RESTORE_SPEC } from "#/operator/types/restore/etcd-restore.ts";
import { QUANTITY_PATTERN } from "#/operator/types/schema/quantity.ts";
import { fillDefaults } from "#/operator/types/schema/schema-defaults.ts";
import { setCondition } from "#/operator/types/condition.ts";
import { BareApiServer, type KubectlResult } from "#/test/support/kubernetes/bare-api-server.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { INVALID_UPDATES, type InvalidUpdateRow } from "./changed.ts";
import { checkExtraArgs } from "./flags.ts";
import { INVALID, type InvalidRow } from "./invalid.ts";
import { checkLargestPolicy, checkPolicyFlags, INVALID_POLICIES } from "./policy.ts";
import { INVALID_STORES } from "./stores.ts";
import { VALID } from "./valid.ts";
import { cluster, restore, schedule, type Manifest } from "./manifests.ts";
import { checkLimitRanges } from "./limit-ranges.ts";
import { checkManual } from "./manual.ts";
import { checkBuiltObjects } from "./objects.ts";
import { INVALID_PLATFORM_SETTINGS, VALID_PLATFORM_SETTINGS } from "./platform.ts";

/**
 * `npm run verify -- crd-validation` tests the CRDs in `crds/` against a real API server:
 *
 * - An invalid object is rejected with the message in its row and with no other error.
 * - A valid object is accepted.
 * - Every field has a description.
 * - The scale subresource works.
 * - The objects that the operator builds for a cluster are accepted.
 * - A LimitRange admits the default requests.
 */
/**
 * Lines that the API server adds to an error: skipped rules, the scale subresource's duplicate of the error, and the
 * pattern of a quantity.
 */
const SECONDARY_ERRORS = [
  ": some validation rules were not checked",
  "* .spec.replicas: Invalid value",
  QUANTITY_PATTERN,
];
const VALIDATION_ERROR =
  /: (?:Invalid value|Unsupported value|Required value|Duplicate value|Too long|Too many|Forbidden): /;

const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const server = await BareApiServer.start();
  try {
    await install(server);
    for (const row of [...INVALID, ...INVALID_STORES, ...INVALID_POLICIES, ...INVALID_PLATFORM_SETTINGS])
      checkRejected(server, row);
    for (const [title, manifest] of [...VALID, ...VALID_PLATFORM_SETTINGS]) checkAccepted(server, title, manifest);
    for (const row of INVALID_UPDATES) checkUpdateRejected(server, row);
    checkExtraArgs(server, verdicts);
    checkPolicyFlags(server, verdicts);
    checkLargestPolicy(server, verdicts);
    checkSizeRevert(server);
    checkRenewal(server);
    checkReservedName(server);
    checkDefaults(server);
    checkDescriptions(server);
    checkScaleSubresource(server);
    checkStatus(server);
    checkColumns(server);
    checkBuiltObjects(server, verdicts);
    checkLimitRanges(server, verdicts);
    checkManual(server, verdicts);
  } finally {
    await server.stop();
  }
});

async function install(server: BareApiServer): Promise<void> {
  const { isDone, text } = server.kubectl(["apply", "-f", "crds/"]);
  verdicts.check(isDone, `the CRDs are installed${isDone ? "" : `: ${text}`}`);
  await waitUntil("the kinds are served", () =>
    server.kubectl(["wait", "--for=condition=Established", "crd", "--all", "--timeout=20s"]).isDone &&
    server.kubectl(["get", "etcd,etcdbackups,etcdbackupschedules,etcdbackupstores,etcdrestores,etcdusers"]).isDone
      ? true
      : undefined,
  );
}

/**
 * Creates an object with strict validation. For invalid objects, the caller passes the dry-run flag. Validation and
 * admission are the same in a dry run, and an object that is accepted by mistake is not stored.
 */
function create(server: BareApiServer, manifest: Manifest, ...flags: readonly string[]): KubectlResult {
  return server.kubectl(["create", "--validate=strict", ...flags, "-f", "-"], JSON.stringify(manifest));
}

function checkRejected(server: BareApiServer, { title, manifest, expectedMessage }: InvalidRow): void {
  checkRejection(title, expectedMessage, create(server, manifest, "--dry-run=server"));
}

function checkRejection(title: string, expectedMessage: string, { isDone, text }: KubectlResult): void {
  const isExpected = !isDone && text.includes(expectedMessage) && countErrors(text) === 1;
  verdicts.check(
    isExpected,
    `refused: ${title}\n       ${isDone ? "was accepted" : text.split("\n").join("\n       ")}`,
  );
  if (!isExpected) console.log(`       expected: ${expectedMessage}`);
}

/** Counts the validation errors in a response. Multiple errors are on separate lines. */
function countErrors(text: string): number {
  const lines = text
    .split("\n")
    .filter((line) => !SECONDARY_ERRORS.some((secondaryError) => line.includes(secondaryError)));
  return Math.max(1, lines.filter((line) => VALIDATION_ERROR.test(line)).length);
}

function checkAccepted(server: BareApiServer, title: string, manifest: Manifest): void {
  const { isDone, text } = create(server, manifest);
  verdicts.check(isDone, `accepted: ${title}${isDone ? "" : `\n       ${text}`}`);
}

function checkUpdateRejected(
  server: BareApiServer,
  { title, before, change, expectedMessage, status }: InvalidUpdateRow,
): void {
  const created = create(server, before);
  if (!created.isDone) return void verdicts.check(false, `${title}: the object to change was refused: ${created.text}`);
  const { kind, metadata } = before;
  if (status !== undefined) patchStatus(server, metadata.name, status);
  checkRejection(
    title,
    expectedMessage,
    server.kubectl(["patch", kind, metadata.name, "--type=merge", "-p", JSON.stringify(change)]),
  );
  server.kubectl(["delete", kind, metadata.name, "--wait=false"]);
}

function patchStatus(server: BareApiServer, name: string, status: unknown): KubectlResult {
  const patch = JSON.stringify({ status });
  return server.kubectl(["patch", "etcd", name, "--subresource=status", "--type=merge", "-p", patch]);
}

/**
 * Checks that a size increase can be reverted until a volume has grown, and that the status can be written regardless
 * of the spec.
 */
function checkSizeRevert(server: BareApiServer): void {
  const resize = (size: string): KubectlResult =>
    server.kubectl(["patch", "etcd", "resized", "--type=merge", "-p", JSON.stringify({ spec: { storage: { size } } })]);
  create(server, cluster({ storage: { size: "10Gi" } }, "resized"));
  verdicts.check(patchStatus(server, "resized", { volumeSize: "10Gi" }).isDone, "status.volumeSize is accepted");
  verdicts.check(resize("20Gi").isDone && resize("10Gi").isDone, "a size increase can be reverted");
  const adopt = { spec: { bootstrap: { adopt: "0b9d4a6c-8f0e-4c5e-9a53-6f1f0f6b2a11" } } };
  const adoption = server.kubectl(["patch", "etcd", "resized", "--type=merge", "-p", JSON.stringify(adopt)]);
  verdicts.check(adoption.isDone, "bootstrap.adopt can be set on an existing cluster");
  const statusUpdate = patchStatus(server, "resized", { volumeSize: "20Gi" });
  verdicts.check(
    statusUpdate.isDone && patchStatus(server, "resized", { replicas: 3 }).isDone,
    "volumes may be larger",
  );
  verdicts.check(resize("15Gi").isDone, "an increase is accepted, even if the volumes are larger already");
}

/**
 * Checks that `storage.renewal`, which replaces the members to give them new volumes, can be set together with other
 * storage changes. Also checks that all of these changes can be reverted at once.
 */
function checkRenewal(server) {
  const change = (storage) =>
    server.kubectl(["patch", "etcd", "renewed", "--type=merge", "-p", JSON.stringify({ spec: { storage } })]);
  create(server, cluster({ storage: { size: "10Gi" } }, "renewed"));
  const members = [{ name: "renewed-0", phase: "Running", healthy: true, dbSizeInUseBytes: 429_000_000 }];
  patchStatus(server, "renewed", { volumeSize: "10Gi", members });
  const changed = change({ renewal: "Automatic", size: "1Gi", storageClassName: "fast", generation: 1 });
  verdicts.check(
    changed.isDone,
    `renewal allows a smaller size, another class and a higher generation: ${changed.text}`,
  );
  const reverted = change({ renewal: null, size: "10Gi", storageClassName: null, generation: null });
  verdicts.check(reverted.isDone, `all of that can be reverted at once: ${reverted.text}`);
}

/** Checks that an adopted or stored cluster may have a name that is refused for new clusters. */
function checkReservedName(server: BareApiServer): void {
  const adopted = create(server, cluster({ bootstrap: { adopt: "former" } }, "default"));
  const changed = server.kubectl(["patch", "etcd", "default", "--type=merge", "-p", '{"spec":{"bootstrap":null}}']);
  const isAccepted = adopted.isDone && changed.isDone && patchStatus(server, "default", { replicas: 3 }).isDone;
  verdicts.check(isAccepted, "a cluster named default can be adopted, and changed once it is stored");
  server.kubectl(["delete", "etcd", "default", "--wait=false"]);
}

/**
 * Checks that the operator computes the same defaults as the API server. The operator fills in defaults itself for a
 * template or a simulated cluster.
 */
function checkDefaults(server: BareApiServer): void {
  create(server, cluster({}, "unseen"));
  const unobserved = server.kubectl(["get", "etcd", "unseen", "--output=jsonpath={.status.observedGeneration}"]);
  verdicts.check(unobserved.text.trim() === "-1", "a cluster that the operator has not seen has observedGeneration -1");
  for (const [title, schema, manifest] of [
    ["an EtcdCluster", ETCD_CLUSTER_SPEC, cluster({ server: { autoCompaction: { retention: "1h" } } }, "defaulted")],
    ["an EtcdRestore", ETCD_RESTORE_SPEC, restore({}, "defaulted")],
    ["an EtcdBackupSchedule", ETCD_BACKUP_SCHEDULE_SPEC, schedule({}, "defaulted")],
  ] as const) {
    create(server, manifest);
    const { text } = server.kubectl(["get", manifest.kind, "defaulted", "-o", "json"]);
    const { spec } = JSON.parse(text) as { readonly spec: unknown };
    const isSame = isDeepStrictEqual(spec, fillDefaults(schema, manifest.spec));
    verdicts.check(isSame, `the defaults of ${title} are filled in as by the API server`);
  }
}

/** Runs `kubectl explain` on the spec of every kind and checks that no listed field lacks a description. */
function checkDescriptions(server: BareApiServer): void {
  for (const kind of [
    "etcdcluster",
    "etcdbackup",
    "etcdbackupschedule",
    "etcdbackupstore",
    "etcdrestore",
    "etcduser",
  ]) {
    const { isDone, text } = server.kubectl(["explain", `${kind}.spec`]);
    const undescribed = text.split("\n").filter((line) => line.trim() === "<no description>");
    verdicts.check(isDone && undescribed.length === 0 && text.includes("DESCRIPTION"), `kubectl explain ${kind}.spec`);
  }
  const { text } = server.kubectl(["explain", "etcd.spec.server.heartbeatInterval"]);
  verdicts.check(
    text.includes("one round-trip time"),
    "kubectl explain etcd.spec.server.heartbeatInterval explains which value to use",
  );
}

function checkScaleSubresource(server: BareApiServer): void {
  create(server, cluster({}, "scaled"));
  const status = { status: { replicas: 3, selector: "kvorum.io/cluster=scaled" } };
  server.kubectl(["patch", "etcd", "scaled", "--subresource=status", "--type=merge", "-p", JSON.stringify(status)]);
  const read = server.kubectl(["get", "etcd", "scaled", "--subresource=scale", "-o", "json"]);
  verdicts.check(
    read.isDone && read.text.includes('"selector": "kvorum.io/cluster=scaled"') && read.text.includes('"replicas": 3'),
    "the scale subresource has replicas and selector",
  );
  verdicts.check(
    server.kubectl(["scale", "etcd/scaled", "--replicas=5"]).isDone,
    "kubectl scale etcd/scaled --replicas=5",
  );
  checkRejection(
    "kubectl scale etcd/scaled --replicas=9",
    "replicas must be 0 to 7",
    server.kubectl(["scale", "etcd/scaled", "--replicas=9"]),
  );
  const replicas = server.kubectl(["get", "etcd", "scaled", "-o", "jsonpath={.spec.replicas}"]).text;
  verdicts.check(replicas === "5", "spec.replicas has the value from kubectl scale");
}

/**
 * Checks that the operator's status is accepted, that `kubectl wait` works on it, and that `clusterID` can change only
 * during a restore.
 */
function checkStatus(server: BareApiServer): void {
  const patch = (status: unknown): KubectlResult =>
    server.kubectl([
      "patch",
      "etcd",
      "scaled",
      "--subresource=status",
      "--type=merge",
      "-p",
      JSON.stringify({ status }),
    ]);
  const conditions = setCondition(
    undefined,
    { type: "Available", status: "True", reason: "ClusterAvailable", message: "The cluster serves." },
    // kubectl waits until the condition refers to the current generation, which `kubectl scale` has raised to 2.
    2,
    Date.now(),
  );
  const written = patch({ clusterID: "cdf818194e3a8c32", leader: "scaled-0", version: "0.2.0", conditions });
  verdicts.check(written.isDone, `the status is accepted${written.isDone ? "" : `: ${written.text}`}`);
  const waited = server.kubectl(["wait", "--for=condition=Available", "etcd/scaled", "--timeout=5s"]);
  verdicts.check(waited.isDone, `kubectl wait --for=condition=Available: ${waited.text}`);
  checkRejection("another clusterID", "clusterID can change only when", patch({ clusterID: "1" }));
  checkRejection("removing clusterID", "clusterID can change only when", patch({ clusterID: null }));
  const seeding = {
    cause: "Restore",
    source: "Snapshot",
    phase: "Stop",
    request: { id: "r1", startedAt: "2026-11-01T10:20:30Z" },
  };
  const begun = patch({ clusterID: null, seeding });
  verdicts.check(begun.isDone, `a restore in place begins${begun.isDone ? "" : `: ${begun.text}`}`);
  const bootstrapped = patch({ clusterID: "2" });
  verdicts.check(
    bootstrapped.isDone,
    `it leads to another clusterID${bootstrapped.isDone ? "" : `: ${bootstrapped.text}`}`,
  );
  checkRejection(
    "removing clusterID again in the same restore",
    "clusterID can change only when",
    patch({ clusterID: null }),
  );
}

function checkColumns(server: BareApiServer): void {
  const header = server.kubectl(["get", "etcd", "scaled"]).text.split("\n")[0] ?? "";
  const expected = [
    "NAME",
    "REPLICAS",
    "READY",
    "LEADER",
    "VERSION",
    "AVAILABLE",
    "DEGRADED",
    "OPERATION",
    "LASTBACKUP",
    "AGE",
  ];
  verdicts.check(header.split(/\s+/).join(" ") === expected.join(" "), `kubectl get etcd: ${header}`);
}
