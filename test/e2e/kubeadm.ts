import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { down, loadImage, runningStore, up } from "../../tools/kubernetes/cluster.ts";
import { etcd37, ETCD, NEWER_ETCD, releasedEtcdBinaries } from "../../tools/programs/etcd-binaries.ts";
import { pageCommands } from "../support/docs/page-commands.ts";
import { suiteCommand } from "../support/harness/suite-command.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import { KubeadmNode } from "./harness/kubeadm-node.ts";

const values = suiteCommand(
  "kubeadm",
  `A kubelet runs the static pod that the real kubeadm writes for etcd. The commands of docs/server/replace-etcd.md then move
it to Kvorum and back, as typed. It needs root, and starts the throwaway Kubernetes unless that is running.`,
)
  .option("--release <version>", "only this release of etcd: 3.6 or 3.7")
  .parse()
  .opts();

const PAGE = "docs/server/replace-etcd.md";
const RELEASES = [
  { version: ETCD, binary: () => `${releasedEtcdBinaries()}/etcd` },
  { version: NEWER_ETCD, binary: () => etcd37("etcd") },
].filter(({ version }) => version.startsWith(`v${values.release ?? ""}`));

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  await using cleanUp = new AsyncDisposableStack();
  if (runningStore() === undefined) cleanUp.defer(() => down());
  await up();
  const image = await loadImage();
  for (const { version, binary } of RELEASES) {
    console.log(`\netcd ${version}`);
    await using node = await KubeadmNode.start(binary(), version);
    await followPage(node, image).catch(async (error: unknown) => {
      console.log(await node.podLogs());
      throw error;
    });
  }
});

async function followPage(node: KubeadmNode, image: string): Promise<void> {
  const variables = { IMAGE: image, NODE: node.name };
  const [writePatch, check, replace] = pageCommands(PAGE, "Move a kubeadm node to Kvorum");
  const [goBack] = pageCommands(PAGE, "Move a kubeadm node back");
  await node.waitUntilReady(node.etcdImage);
  const memberList = await node.etcdctl("member list");
  const written: string[] = [];
  const verifyData = async (server: string): Promise<void> => {
    const keys = (await node.etcdctl("get --prefix --keys-only written/")).split("\n").filter(Boolean);
    verdicts.check(
      isDeepStrictEqual(keys, written) && (await node.etcdctl("member list")) === memberList,
      `the pod is ready on ${server} as the same member, with the keys ${keys.join(", ")}`,
    );
  };
  const write = async (): Promise<void> => {
    written.push(`written/${String(written.length)}`);
    await node.etcdctl(`put ${written.at(-1)} value`);
  };
  await write();

  const report = await node.run(`${writePatch}\n${check}`, variables);
  verdicts.report(report.replaceAll("\n", "\n     "));
  await write();
  verdicts.check(
    (await node.run("stat -c %F /var/lib/etcd/member/snap/db")) === "regular file",
    "etcd runs on after the check",
  );

  await timed("to Kvorum", () => node.run(`cd /etc/kubernetes\n${replace}`, variables));
  await node.waitUntilReady(image);
  await verifyData("Kvorum");
  await write();
  await verifyAdvice(node);

  await timed("back to etcd", () => node.run(goBack, variables));
  await node.waitUntilReady(node.etcdImage);
  await verifyData("etcd");
  await write();
  await node.recreatePod();
  await verifyData("etcd, after a second run of the init container,");
}

/** Checks what the page says about `kubeadm join`, certificates and backups, as far as one node can show it. */
async function verifyAdvice(node: KubeadmNode): Promise<void> {
  const readPod = async (file: string): Promise<unknown> => parse(await node.run(`cat ${file}`)).spec;
  const fromKubectl = await readPod("/etc/kubernetes/kvorum.yaml");
  await node.kubeadm("init phase etcd local", { directory: "/etc/kubernetes/patches" });
  const fromKubeadm = await readPod("/etc/kubernetes/manifests/etcd.yaml");
  verdicts.check(isDeepStrictEqual(fromKubeadm, fromKubectl), "kubeadm writes the same pod from the same patch");

  const serial = await node.run("openssl x509 -noout -serial -in /etc/kubernetes/pki/etcd/server.crt");
  for (const name of ["server", "peer", "healthcheck-client"]) await node.kubeadm(`certs renew etcd-${name}`);
  const served = await node.waitForCertificateOtherThan(serial);
  verdicts.check(served !== serial, `Kvorum serves the certificate that kubeadm has renewed: ${served}`);

  await node.etcdctlInPod("snapshot save /var/lib/etcd/backup.db");
  const { totalKey } = JSON.parse(await node.run("etcdutl snapshot status -w json /var/lib/etcd/backup.db"));
  verdicts.check(
    totalKey > 0,
    `etcdctl in the pod saves a snapshot that etcd's etcdutl reads: ${String(totalKey)} keys`,
  );
}

async function timed(name: string, run: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now();
  await run();
  verdicts.report(`${name}: the page's commands took ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
}
