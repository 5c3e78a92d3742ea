import { WORKERS } from "#/tools/kubernetes/cluster.ts";
import { ETCD, releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { SteadyWriter } from "#/test/support/clients/steady-writer.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { API_VERSION, KubeadmNode, MANIFEST, PREFLIGHT, RESTART } from "./kubeadm-node.ts";
import { COMMANDS, trialImages, type TrialImages } from "./kubeadm-trial.ts";

const OWN_FLAG = "--max-txn-ops=256";

/** Moves three nodes of etcd 3.6 to Kvorum, runs kubeadm's plain commands, and goes back, all under writes. */
export async function checkThreeNodes(verdicts: Verdicts, booted: KubeadmNode[]): Promise<void> {
  const images = await trialImages(`${releasedEtcdBinaries()}/etcd`, ETCD, "3.6");
  for (const worker of WORKERS.slice(0, 4)) booted.push(await KubeadmNode.boot(worker, images));
  const [first, second, third, fourth] = booted;
  await first.init(images, { imageTag: images.etcdTag });
  for (const node of [second, third]) await node.join(first);
  await using writer = new SteadyWriter(
    booted.map(({ clientUrl }) => clientUrl),
    first.tls,
  );
  const verify = async (step: string, nodes: readonly KubeadmNode[], server: string): Promise<void> => {
    const servers = await Promise.all(nodes.map((node) => node.server()));
    const missing = (await Promise.all(nodes.map(({ clientUrl }) => writer.missingAt(clientUrl)))).flat();
    const members = (await first.run("etcdctl member list")).split("\n").length;
    verdicts.check(
      servers.every((name) => name === server) && missing.length === 0 && members === nodes.length,
      `${step}: ${members} members run ${[...new Set(servers)].join(" and ")}, and lack ${missing.length} of ${writer.count} writes`,
    );
  };

  const three = [first, second, third];
  await moveIn(verdicts, three, images);
  await verify("after the move", three, "Kvorum 3.6");
  await failUpgrade(verdicts, first, images);
  await verify("after a failed upgrade", three, "Kvorum 3.6");
  await upgrade(verdicts, three, images);
  await verify("after kubeadm upgrade", three, "Kvorum 3.6");
  await first.waitForControllers();
  await fourth.join(first);
  await verify("after kubeadm join", booted, "Kvorum 3.6");
  await third.run("kubeadm reset --force");
  await first.kubectl(`delete node ${third.worker.name}`);
  verdicts.check((await third.run("ls -A /var/lib/etcd")) === "", "kubeadm reset empties the data directory");
  const remaining = [first, second, fourth];
  await verify("after kubeadm reset", remaining, "Kvorum 3.6");
  await renewCertificates(verdicts, second);
  await goBack(verdicts, remaining, images);
  await verify("after the way back", remaining, "etcd 3.6");
  await second.waitForControllers();
  await second.run(`kubeadm upgrade node ${PREFLIGHT}`);
  await verify("after another kubeadm upgrade", remaining, "etcd 3.6");
}

async function moveIn(verdicts: Verdicts, nodes: readonly KubeadmNode[], { variables }: TrialImages): Promise<void> {
  const [first, , third] = nodes;
  const early = await first.refused(COMMANDS.TO_KVORUM, variables);
  verdicts.check(early.includes('run "prepare'), "a node does not move before the cluster is prepared");
  await waitUntil("the last node has its mirror pod", () => first.kubectl(`get pod etcd-${third.worker.name}`));
  const report = await first.run(COMMANDS.PREPARE, variables);
  verdicts.check(report.match(/^accepted$/gm).length === nodes.length, "the check accepts every member");
  await third.run(`mv ${MANIFEST} .`);
  await waitUntilDown(third);
  const risky = await first.refused(COMMANDS.TO_KVORUM, variables);
  verdicts.check(
    risky.includes(`${third.clientUrl} is not healthy`),
    "a node does not move while another member is down",
  );
  await third.run(`mv etcd.yaml ${MANIFEST}`);
  await waitUntil("the third member is back", () => third.run("etcdctl endpoint health"), RESTART);
  for (const node of nodes) await node.run(COMMANDS.TO_KVORUM, variables);
}

/** kubeadm copies the running member's files, installs a manifest that cannot start, and puts the old one back. */
async function failUpgrade(verdicts: Verdicts, node: KubeadmNode, { version }: TrialImages): Promise<void> {
  await node.run(
    `mkdir patches && echo 'spec: {containers: [{name: etcd, command: [etcd, --no-such-flag]}]}' > patches/etcd.yaml`,
  );
  const config = node.configFlag({
    apiVersion: API_VERSION,
    kind: "UpgradeConfiguration",
    apply: { kubernetesVersion: version, forceUpgrade: true, patches: { directory: `${node.worker.folder}/patches` } },
    timeouts: { upgradeManifests: "40s", etcdAPICall: "2s" },
  });
  await node.waitForControllers();
  const output = await node.refused(`kubeadm upgrade apply ${config} ${PREFLIGHT}`);
  const isRolledBack = output.includes("Etcd was rolled back and is now available");
  verdicts.check(isRolledBack, `a failed upgrade is rolled back${isRolledBack ? "" : `: ${output}`}`);
  // kubeadm 1.37 reports that once a quorum responds, which can be before the kubelet has restarted this member.
  await waitUntil("the member is back", () => node.run("etcdctl endpoint health"), RESTART);
}

async function upgrade(verdicts: Verdicts, nodes: readonly KubeadmNode[], images: TrialImages): Promise<void> {
  for (const node of nodes) {
    await node.waitForControllers();
    const serial = await node.servedSerial();
    await node.run(`kubeadm upgrade ${node === nodes[0] ? `apply --yes ${images.version}` : "node"} ${PREFLIGHT}`);
    const isRenewed = (await node.servedSerial()) !== serial;
    const keepsImage = (await node.manifest()).includes(`image: ${images.variables.IMAGE}\n`);
    verdicts.check(
      isRenewed && keepsImage,
      `kubeadm upgrade keeps the image on ${node.worker.name}, and renews its certificate`,
    );
  }
}

async function renewCertificates(verdicts: Verdicts, node: KubeadmNode): Promise<void> {
  const serial = await node.servedSerial();
  await node.run("kubeadm certs renew all");
  verdicts.check((await node.servedSerial()) !== serial, "Kvorum serves the certificate that kubeadm has renewed");
  const tls = "--cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY";
  await node.kubectl(
    `exec etcd-${node.worker.name} -- /usr/local/bin/etcdctl ${tls} snapshot save /var/lib/etcd/backup.db`,
  );
  const { totalKey } = JSON.parse(await node.run("etcdutl snapshot status -w json /var/lib/etcd/backup.db"));
  verdicts.check(totalKey > 0, `etcdctl in the pod saves a snapshot that etcd's etcdutl reads: ${totalKey} keys`);
}

async function goBack(verdicts: Verdicts, nodes: readonly KubeadmNode[], images: TrialImages): Promise<void> {
  const [first, second] = nodes;
  const { variables } = images;
  await second.run(
    `sed 's/^    - etcd$/&\\n    - ${OWN_FLAG}/' ${MANIFEST} > edited.yaml && cp edited.yaml /etc/kubernetes/ && mv /etc/kubernetes/edited.yaml ${MANIFEST}`,
  );
  await waitUntil(
    "the edited member runs",
    () => second.run(`pgrep -f -- '[-]${OWN_FLAG.slice(1)}' && etcdctl endpoint health`),
    RESTART,
  );
  verdicts.check(
    (await first.refused(COMMANDS.FINISH, { SILENCE_SECONDS: "1" })).includes("Kvorum still runs"),
    "the setting stays while Kvorum runs",
  );
  const pki = "/etc/kubernetes/pki/etcd/healthcheck-client";
  await first.run(`mv ${pki}.crt saved.crt`);
  const blind = await first.refused(COMMANDS.TO_ETCD, variables);
  verdicts.check(blind.includes("cannot ask the member"), "a node does not move if its certificate cannot be used");
  await first.run(`mv saved.crt ${pki}.crt`);
  // Without two members, the first has no quorum.
  const others = nodes.slice(1);
  for (const node of others) await node.run(`mv ${MANIFEST} stopped.yaml`);
  for (const node of others) await waitUntilDown(node);
  const alone = await first.run(COMMANDS.TO_ETCD, variables);
  verdicts.check(
    alone.includes("runs etcd, and has no quorum yet"),
    "the way back needs neither a quorum nor an API server",
  );
  for (const node of others)
    await node.run(`cp stopped.yaml /etc/kubernetes && mv /etc/kubernetes/stopped.yaml ${MANIFEST}`);
  await waitUntil("every member is back", () => first.run("etcdctl endpoint health --cluster"), RESTART);
  for (const node of others) await node.run(COMMANDS.TO_ETCD, variables);
  await first.run(COMMANDS.FINISH);
  const manifest = await second.manifest();
  verdicts.check(
    manifest.includes(OWN_FLAG) && !manifest.includes(variables.IMAGE),
    "the manifest keeps an edit, and has no image of Kvorum",
  );
  const config = await first.kubectl("get configmap kubeadm-config --output yaml");
  verdicts.check(
    config.includes(`imageTag: ${images.etcdTag}`) && !config.includes("kvorum"),
    "kubeadm has the owner's setting again",
  );
}

function waitUntilDown(node: KubeadmNode): Promise<string> {
  return waitUntil(
    `the member of ${node.worker.name} is down`,
    () => node.run("if pgrep -f -- '[-]-data-dir'; then false; fi"),
    RESTART,
  );
}
