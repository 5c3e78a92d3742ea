import type { Volume, VolumeMount } from "../kubernetes-objects.ts";

/** Keys of a Secret or ConfigMap that a command of a Job reads. */
export interface StoreFiles {
  /** Of the volume, and of the folder where it is mounted. */
  readonly name: string;
  readonly kind: "Secret" | "ConfigMap";
  readonly objectName: string;
  readonly keys: readonly string[];
}

/** Files in a pod, and what a command is told about them. */
export interface StoreMount {
  readonly args: readonly string[];
  readonly volume: Volume;
  readonly mount: VolumeMount;
}

/** Where a command finds what is mounted for it. */
export function storeFolder(name: string): string {
  return `/etc/kvorum/${name}`;
}

/**
 * These keys and nothing else of the object. A pod begins without the object, too: kubelet tells in events alone what it waits
 * for, and the command says it in its last words.
 */
export function storeFiles({ name, kind, objectName, keys }: StoreFiles, args: readonly string[]): StoreMount {
  const items = keys.map((key) => ({ key, path: key }));
  // For the group that the pod's volumes belong to.
  const files = { defaultMode: 0o440, items, optional: true } as const;
  const source =
    kind === "Secret"
      ? { secret: { secretName: objectName, ...files } }
      : { configMap: { name: objectName, ...files } };
  return { args, volume: { name, ...source }, mount: { name, mountPath: storeFolder(name), readOnly: true } };
}
