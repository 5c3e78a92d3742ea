import type { Volume, VolumeMount } from "../kubernetes-objects.ts";

/** The keys of a Secret or ConfigMap that a Job's command reads. */
export interface StoreFiles {
  /** The name of the volume, and of the folder where it is mounted. */
  readonly name: string;
  readonly kind: "Secret" | "ConfigMap";
  readonly objectName: string;
  readonly keys: readonly string[];
}

/** A volume, its mount, and the flags that point a command to its files. */
export interface StoreMount {
  readonly args: readonly string[];
  readonly volume: Volume;
  readonly mount: VolumeMount;
}

/** Returns the mount path of the volume with this name. */
export function storeFolder(name: string): string {
  return `/etc/kvorum/${name}`;
}

/**
 * Mounts only the given keys of a Secret or ConfigMap. The volume is optional, so the pod starts even if the object is
 * missing. The command then reports the problem in its termination message, whereas the kubelet would report it only in
 * events.
 */
export function storeFiles({ name, kind, objectName, keys }: StoreFiles, args: readonly string[]): StoreMount {
  const items = keys.map((key) => ({ key, path: key }));
  // Make the files readable by the group that owns the pod's volumes.
  const files = { defaultMode: 0o440, items, optional: true } as const;
  const source =
    kind === "Secret"
      ? { secret: { secretName: objectName, ...files } }
      : { configMap: { name: objectName, ...files } };
  return { args, volume: { name, ...source }, mount: { name, mountPath: storeFolder(name), readOnly: true } };
}
