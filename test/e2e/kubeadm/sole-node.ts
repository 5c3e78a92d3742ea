import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { WORKERS } from "#/tools/kubernetes/cluster.ts";
import { earlyEtcd35 } from "#/tools/programs/etcd-binaries.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { KubeadmNode, MANIFEST, PREFLIGHT, RESTART } from "./kubeadm-node.ts";
import { COMMANDS, trialImages } from "./kubeadm-trial.ts";

const ADDRESS = "fd00:250::2";
const QUOTA = "--quota-backend-bytes=100000000";

/** Moves the only node of an IPv6 cluster from etcd 3.5 to Kvorum, upgrades it, and goes back by the messages' advice. */
export async function checkSoleNode(verdicts: Verdicts, booted: KubeadmNode[]): Promise<void> {
  const images = await trialImages(earlyEtcd35("etcd"), "v3.5.21", "3.6");
  const { variables } = images;
  const node = await KubeadmNode.boot(WORKERS[4], images);
  booted.push(node);
  await node.run(`ip address add ${ADDRESS}/64 dev eth0 nodad`);
  const [name, value] = QUOTA.slice(2).split("=");
  await node.init(images, { imageTag: images.etcdTag, extraArgs: [{ name, value }] }, ADDRESS);
  let steps = 0;
  const verify = async (step: string, server: string): Promise<void> => {
    await waitUntil("the API server takes a write", () => node.kubectl(`create configmap step-${steps}`), {
      timeoutMs: 360_000,
      everyMs: 1000,
    });
    steps++;
    const found = (await node.kubectl("get configmaps --output name")).match(/step-/g).length;
    const running = await node.server();
    verdicts.check(
      running === server && found === steps,
      `${step}: ${running} runs, and has ${found} of ${steps} objects`,
    );
  };
  await customizeManifest(node);
  await verify("at first", "etcd 3.5");

  const report = await node.run(COMMANDS.PREPARE, variables);
  verdicts.check(
    report.includes('only after "etcdctl downgrade enable 3.5"'),
    "the check says that the move is an upgrade",
  );
  await node.run(COMMANDS.TO_KVORUM, variables);
  await verify("after the move", "Kvorum 3.6");
  verdicts.check((await node.manifest()).includes("name: sidecar"), "the move keeps the owner's sidecar");
  await node.waitForControllers();
  await node.run(`kubeadm upgrade apply --yes ${images.version} ${PREFLIGHT}`);
  await verify("after kubeadm upgrade", "Kvorum 3.6");

  const refusal = await node.refused(COMMANDS.TO_ETCD, variables);
  verdicts.check(
    refusal.includes('run "etcdctl downgrade enable 3.5"'),
    `the way back names the missing step: ${refusal}`,
  );
  await verify("after the refusal", "Kvorum 3.6");
  await node.run("etcdctl downgrade enable 3.5");
  await waitUntil("the storage version is 3.5", () =>
    node.run(`etcdctl endpoint status -w json | grep '"storageVersion":"3.5.0"'`),
  );
  const absent = { ETCD_IMAGE: "localhost/etcd:3.5.21-absent", SILENCE_SECONDS: "75" };
  const unpulled = await node.refused(COMMANDS.TO_ETCD, absent);
  verdicts.check(unpulled.includes(`runs ${variables.IMAGE} again`), "Kvorum returns if etcd's image cannot be pulled");
  await verify("after that failure", "Kvorum 3.5");
  await node.run(
    `setsid ${COMMANDS.TO_ETCD.trim()} & until grep -q "name: convert" ${MANIFEST}; do sleep 0.1; done; kill -9 -$!`,
    variables,
  );
  await node.run(COMMANDS.TO_ETCD, variables);
  verdicts.check(!(await node.manifest()).includes(variables.IMAGE), "a second run finishes an interrupted one");
  await verify("after the way back", "etcd 3.5");
  await node.run(COMMANDS.FINISH);
  verdicts.check(
    (await node.run(COMMANDS.TO_ETCD, variables)).includes("Nothing is left to do"),
    "a repetition changes nothing",
  );
}

/** Puts a sidecar before etcd's container, and moves etcd's flags to `args`. */
async function customizeManifest(node: KubeadmNode): Promise<void> {
  const pod = parse(await node.manifest());
  const [etcd] = pod.spec.containers;
  etcd.args = etcd.command.splice(1);
  pod.spec.containers.unshift({ name: "sidecar", image: etcd.image, command: ["etcd", "gateway", "start"] });
  writeFileSync(join(node.worker.folder, "edited.yaml"), stringify(pod));
  await node.run(`cp edited.yaml /etc/kubernetes && mv /etc/kubernetes/edited.yaml ${MANIFEST}`);
  const mirrorPod = `get pod etcd-${node.worker.name} --output yaml | grep "name: sidecar"`;
  await waitUntil("the API server shows the sidecar", () => node.kubectl(mirrorPod), RESTART);
}
