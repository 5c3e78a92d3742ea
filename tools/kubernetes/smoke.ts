import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { Verdicts } from "../../test/support/harness/verdicts.ts";
import { down, kubectl, kubectlWithInput, loadImage, pollUntil, up, volumesFolder } from "./cluster.ts";
import { linkExists } from "./down.ts";
import { linkName, stateFolder } from "./layout.ts";
import { runningStore } from "./running-store.ts";

/**
 * `node tools/kubernetes/smoke.ts`: checks that the throwaway cluster can run a pod of Kvorum's image under the same
 * restrictions as the operator's pods.
 */
const NAMESPACE = "smoke";
const USER = 65532;
const POD_TIMEOUT_MS = 240_000;
const WAIT_TIMEOUT_MS = 120_000;
/**
 * The script that the pod runs. It fails if the image contains a shell or npm. It then runs etcd and etcdctl, and
 * writes a file to the volume.
 */
const SCRIPT = `
for (const program of ["sh", "bash", "npm", "npx"])
  if (require("node:child_process").spawnSync(program, ["--version"]).error?.code !== "ENOENT") process.exit(1);
require("node:child_process").execFileSync("etcd", ["--version"], { stdio: "inherit" });
require("node:child_process").execFileSync("etcdctl", ["version"], { stdio: "inherit" });
require("node:fs").writeFileSync("/data/file", "kept");
`;

const wasAlreadyRunning = runningStore() !== undefined;
let image = "";

const STEPS: readonly (readonly [description: string, action: () => Promise<void>])[] = [
  ["the cluster comes up", () => up()],
  [
    "the image of this checkout is built and loaded",
    async () => {
      image = await loadImage();
    },
  ],
  ["a pod under the restricted profile runs our image, finds no shell, and writes to its claim", runPod],
  ["its log shows the compatible etcd version", checkLog],
  ["its data is in the volume's folder and belongs to its user and group", checkDataOwner],
  ["the folder is removed with the claim", removeClaim],
  ...(wasAlreadyRunning ? [] : [["nothing of the cluster is left", takeDown] as const]),
];

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  for (const [description, action] of STEPS) {
    const startMs = performance.now();
    // Each step depends on the previous one, so the steps after a failure count as failed without running.
    const isDone =
      !verdicts.hasFailed &&
      (await action().then(
        () => true,
        (error: unknown) => console.error(error),
      ));
    verdicts.check(isDone === true, `${description} (${((performance.now() - startMs) / 1000).toFixed(1)} s)`);
  }
});

async function runPod(): Promise<void> {
  await kubectl("delete", "namespace", NAMESPACE, "--ignore-not-found", "--timeout=120s");
  for (const object of objects())
    // A new namespace admits no pod until its service account has been created, which takes a moment.
    await pollUntil("the object is admitted", WAIT_TIMEOUT_MS, () =>
      kubectlWithInput(JSON.stringify({ apiVersion: "v1", ...object }), "apply", "-f", "-"),
    );
  const phase = await pollUntil("the pod has finished", POD_TIMEOUT_MS, async () => {
    const output = await kubectl("get", "pod", "etcd", `--namespace=${NAMESPACE}`, "--output=jsonpath={.status.phase}");
    return output === "Succeeded" || output === "Failed" ? output : undefined;
  });
  if (phase !== "Succeeded") throw new Error(await kubectl("describe", "pod", "etcd", `--namespace=${NAMESPACE}`));
}

function objects(): readonly object[] {
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  const pod = {
    restartPolicy: "Never",
    automountServiceAccountToken: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: USER,
      runAsGroup: USER,
      fsGroup: USER,
      seccompProfile: { type: "RuntimeDefault" },
    },
    containers: [container()],
    volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
  };
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  return [
    { kind: "Namespace", metadata: { name: NAMESPACE, labels } },
    { kind: "PersistentVolumeClaim", metadata: { name: "data", namespace: NAMESPACE }, spec: claim },
    { kind: "Pod", metadata: { name: "etcd", namespace: NAMESPACE }, spec: pod },
  ];
}

function container(): object {
  return {
    name: "etcd",
    image,
    imagePullPolicy: "Never",
    command: ["node", "--eval", SCRIPT],
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    },
    volumeMounts: [{ name: "data", mountPath: "/data" }],
  };
}

async function checkLog(): Promise<void> {
  const log = await kubectl("logs", "etcd", `--namespace=${NAMESPACE}`);
  if (!log.includes("etcd Version: 3.7")) throw new Error(`its log is: ${log}`);
}

async function checkDataOwner(): Promise<void> {
  const file = join(await volumeFolder(), "file");
  const { uid, gid } = statSync(file);
  if (uid !== USER || gid !== USER) throw new Error(`${file} belongs to ${String(uid)}:${String(gid)}`);
}

async function removeClaim(): Promise<void> {
  const folder = await volumeFolder();
  await kubectl("delete", "namespace", NAMESPACE, "--timeout=120s");
  await pollUntil(`${folder} is gone`, WAIT_TIMEOUT_MS, () => (existsSync(folder) ? undefined : true));
  // The provisioner removes the folder first and the PersistentVolume afterwards.
  await pollUntil("its volume is gone", WAIT_TIMEOUT_MS, async () => {
    const volumes = await kubectl("get", "persistentvolumes", "--output=name");
    if (volumes.includes(folder.slice(volumesFolder.length + 1))) throw new Error(`volumes are left: ${volumes}`);
    return true;
  });
}

async function takeDown(): Promise<void> {
  await down();
  if (existsSync(stateFolder)) throw new Error(`left: ${readdirSync(stateFolder).join(", ")}`);
  if (linkExists()) throw new Error(`${linkName} is left`);
}

async function volumeFolder(): Promise<string> {
  const path = "--output=jsonpath={.spec.volumeName}";
  return join(volumesFolder, await kubectl("get", "persistentvolumeclaim", "data", `--namespace=${NAMESPACE}`, path));
}
