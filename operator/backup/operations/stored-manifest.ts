import { manifestKey } from "../../types/backup/backup-layout.ts";
import { parseManifest, type Manifest } from "../../types/backup/manifest.ts";
import { JobError } from "../job/job-error.ts";
import type { ObjectStore } from "../store/object-store.ts";

/** The size above which an object is rejected as a manifest. A real manifest has about a thousand bytes. */
const MAX_MANIFEST_BYTES = 64 * 1024;

/**
 * Reads the manifest beside a snapshot, or returns undefined if there is none. Throws a JobError with the code
 * `Foreign` if the object at that key is not a manifest.
 */
export async function readStoredManifest(store: ObjectStore, snapshot: string): Promise<Manifest | undefined> {
  const key = manifestKey(snapshot);
  const object = await store.head(key);
  if (!object) return undefined;
  const name = `${key} in ${store.description}`;
  if (object.size > MAX_MANIFEST_BYTES) throw invalidManifestError(name, `it has ${String(object.size)} bytes`);
  const parsed = parseManifest(new TextDecoder().decode(await store.read(key, 0, object.size)));
  if (parsed.kind === "Manifest") return parsed.manifest;
  throw invalidManifestError(name, parsed.reason);
}

function invalidManifestError(name: string, reason: string): JobError {
  return new JobError("Foreign", `${name} is not a backup manifest: ${reason}`);
}
