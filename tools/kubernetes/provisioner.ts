/**
 * The provisioner of all storage classes. It creates a folder for each claim, and removes
 * it when the claim is deleted.
 */
import {
  ApiException,
  CoreV1Api,
  KubeConfig,
  makeInformer,
  type Informer,
  type KubernetesObject,
  type V1PersistentVolume,
  type V1PersistentVolumeClaim,
} from "@kubernetes/client-node";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { kubeconfigPath, volumesFolder } from "./layout.ts";
import { PROVISIONER_READY } from "./provisioner-program.ts";
import { shouldReclaim, volumeFor, pendingExpansionSize, pendingVolumeName } from "./provisioning.ts";

const RETRY_DELAY_MS = 500;

const config = new KubeConfig();
config.loadFromFile(kubeconfigPath);
const api = config.makeApiClient(CoreV1Api);

const claims = makeInformer(config, "/api/v1/persistentvolumeclaims", () =>
  api.listPersistentVolumeClaimForAllNamespaces(),
);
const volumes = makeInformer(config, "/api/v1/persistentvolumes", () => api.listPersistentVolume());

for (const event of ["add", "update"] as const) {
  claims.on(event, (claim) => void provision(claim));
  claims.on(event, (claim) => void expand(claim));
  volumes.on(event, (volume) => void reclaim(volume));
}
await Promise.all([keepWatching(claims, "claims"), keepWatching(volumes, "volumes")]);
console.log(PROVISIONER_READY);

async function provision(claim: V1PersistentVolumeClaim): Promise<void> {
  const name = pendingVolumeName(claim);
  if (name === undefined) return;
  mkdirSync(join(volumesFolder, name), { recursive: true });
  await callWithRetry("made", name, () => api.createPersistentVolume({ body: volumeFor(claim, name, volumesFolder) }));
}

/** Expands a claim. A folder has no size limit, so this only updates the capacities of the volume and the claim. */
async function expand(claim: V1PersistentVolumeClaim): Promise<void> {
  const value = pendingExpansionSize(claim);
  const { name = "", namespace = "" } = claim.metadata ?? {};
  const volume = claim.spec?.volumeName;
  if (value === undefined || volume === undefined) return;
  const patch = (section: string): object => [{ op: "replace", path: `/${section}/capacity/storage`, value }];
  await callWithRetry("expanded", volume, async () => {
    await api.patchPersistentVolume({ name: volume, body: patch("spec") });
    await api.patchNamespacedPersistentVolumeClaimStatus({ name, namespace, body: patch("status") });
  });
}

async function reclaim(volume: V1PersistentVolume): Promise<void> {
  const name = volume.metadata?.name;
  if (name === undefined || !shouldReclaim(volume)) return;
  rmSync(join(volumesFolder, name), { recursive: true, force: true });
  await callWithRetry("removed", name, () => api.deletePersistentVolume({ name }));
}

/** Retries an API call until it succeeds. An event may be delivered twice, so 404 and 409 count as success. */
async function callWithRetry(verb: string, name: string, call: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await call();
      console.log(`${verb} ${name}`);
      return;
    } catch (error) {
      if (error instanceof ApiException && [404, 409].includes(error.code)) return;
      console.error(`${name} could not be ${verb}, retrying: ${String(error)}`);
      await new Promise((resolve) => setTimeout(resolve, RETRY_DELAY_MS));
    }
  }
}

async function keepWatching<T extends KubernetesObject>(informer: Informer<T>, resource: string): Promise<void> {
  const start = async (): Promise<void> => {
    try {
      await informer.start();
    } catch (error) {
      restartLater(error);
    }
  };
  const restartLater = (error: unknown): void => {
    console.error(`the watch of ${resource} failed, restarting it: ${String(error)}`);
    setTimeout(() => void start(), RETRY_DELAY_MS);
  };
  informer.on("error", restartLater);
  await start();
}
