import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { kubernetesBinary } from "../../../tools/kubernetes/binaries.ts";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { atEnd } from "../../support/lifetime.ts";
import { tempFolder } from "../../support/temp-folder.ts";

interface ExampleObject {
  readonly kind: string;
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly containers: readonly [{ readonly command: readonly string[] }] };
}

/** What is another one here than in a pod. */
export interface LocalOverrides {
  readonly endpoints: string;
  /** The folder that stands for each that the pod mounts. */
  readonly folders: Readonly<Record<string, string>>;
  /** After the flags of the example. */
  readonly flags: readonly string[];
}

/** The objects of an example of the chart. */
export function exampleObjects(name: string): readonly ExampleObject[] {
  const text = readFileSync(join(repositoryRoot, "charts/kvorum/examples", `${name}.yaml`), "utf8");
  return parseAllDocuments(text).map((document) => document.toJS() as ExampleObject);
}

/** Writes the files of the example's ConfigMap with the folders of here; returns where. */
export function writeConfigFolder(name: string, folders: LocalOverrides["folders"]): string {
  const folder = tempFolder();
  for (const { data = {} } of exampleObjects(name))
    for (const [key, text] of Object.entries(data)) writeFileSync(join(folder, key), replaceMountPaths(text, folders));
  return folder;
}

/** Runs what the example's pod runs, from the real program; it ends with the test. */
export function runExample(name: string, { endpoints, folders, flags }: LocalOverrides): void {
  const [program = "", ...args] = exampleObjects(name).flatMap(({ spec }) => spec?.containers[0].command ?? []);
  const localArgs = args.map((arg) => replaceMountPaths(arg.replace("$(ETCD_ENDPOINTS)", endpoints), folders));
  const child = spawn(kubernetesBinary(program.replace("/", "")), [...localArgs, ...flags], {
    env: { ...process.env, ETCD_ENDPOINTS: endpoints },
    stdio: "ignore",
  });
  const exited = new Promise((resolve) => child.once("exit", resolve));
  atEnd(async () => {
    child.kill("SIGKILL");
    await exited;
  });
}

/** All at once: where a folder stands here may begin as another one does there. */
function replaceMountPaths(text: string, folders: LocalOverrides["folders"]): string {
  return text.replaceAll(
    new RegExp(Object.keys(folders).join("|"), "g"),
    (mountPath) => folders[mountPath] ?? mountPath,
  );
}
