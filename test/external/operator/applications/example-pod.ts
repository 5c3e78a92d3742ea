import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startProcess } from "#/test/support/processes/start-process.ts";

interface ExampleObject {
  readonly kind: string;
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly initContainers?: readonly Container[]; readonly containers: readonly [Container] };
}

interface Container {
  readonly command: readonly string[];
}

/** The settings that differ between a local run and a pod. */
export interface LocalOverrides {
  /** The value of ETCD_ENDPOINTS. */
  readonly endpoints?: string;
  /** The local folder that replaces each mount path of the pod. A fixed port can be replaced in the same way. */
  readonly folders: Readonly<Record<string, string>>;
  /** Flags to append to those of the main container. */
  readonly flags: readonly string[];
}

/** Returns the objects in one of the chart's example manifests. */
export function exampleObjects(name: string): readonly ExampleObject[] {
  const text = readFileSync(join(repositoryRoot, "charts/kvorum/examples", `${name}.yaml`), "utf8");
  return parseAllDocuments(text).map((document) => document.toJS() as ExampleObject);
}

/**
 * Writes the files of the example's ConfigMap, with mount paths replaced by local folders. Returns the folder that
 * holds the files.
 */
export function writeConfigFolder(name: string, folders: LocalOverrides["folders"]): string {
  const folder = tempFolder();
  for (const { data = {} } of exampleObjects(name))
    for (const [key, text] of Object.entries(data)) writeFileSync(join(folder, key), replaceMountPaths(text, folders));
  return folder;
}

/** Runs the commands of the example's pod with the real programs. They are killed when the test finishes. */
export function runExample(name: string, overrides: LocalOverrides): void {
  for (const { spec } of exampleObjects(name)) {
    for (const sidecar of spec?.initContainers ?? []) runContainer(sidecar, { ...overrides, flags: [] });
    if (spec) runContainer(spec.containers[0], overrides);
  }
}

function runContainer(
  { command: [name = "", ...args] }: Container,
  { endpoints, folders, flags }: LocalOverrides,
): void {
  const program = name === "etcd" ? serverBinary("source-3.7").command : [kubernetesBinary(name.replace("/", ""))];
  const command = [...program, ...args.map((arg) => replaceMountPaths(arg, folders)), ...flags];
  startProcess(command, { ...process.env, ETCD_ENDPOINTS: endpoints });
}

/** Replaces all mount paths in a single pass, because a local folder may itself begin with another mount path. */
function replaceMountPaths(text: string, folders: LocalOverrides["folders"]): string {
  return text.replaceAll(
    new RegExp(Object.keys(folders).join("|"), "g"),
    (mountPath) => folders[mountPath] ?? mountPath,
  );
}
